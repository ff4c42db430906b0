extension Limits {
    package static let clientRequest = Limit(
        "request that a client sends", request.value, .bytes, setting: "maximumFrameBytes",
        beyond: "The call throws `badArguments` with the size and the limit, and nothing is sent.",
        reason: "The servers' default. It can be raised together with `jute.maxbuffer`.")

    package static let clientAnswer = Limit(
        "answer that a client takes", 1_073_741_824, .bytes, setting: "maximumAnswerBytes",
        beyond: "The call throws `badArguments` with the size and the limit; the connection stays open.",
        reason: "A list of 70 million short names. Memory is allocated only as bytes arrive.")

    package static let clientUnreadEvents = Limit(
        "unread events of a persistent watch", 67_108_864, .bytes, setting: "maximumUnreadEventBytes",
        beyond: "The watch ends with `throttled`, after the events that came before.",
        reason: "Room for half a million events: each counts as the length of its path plus 96 bytes.")

    package static let clientRequests = Limit(
        "calls that wait together", 100_000, .requests, setting: "maximumPendingRequests",
        beyond: "The call throws `throttled`, and nothing is sent.",
        reason: "Back pressure for a program that sends without awaiting answers.")

    package static let clientOutput = Limit(
        "requests that wait to be sent", 67_108_864, .bytes,
        beyond: "The call throws `throttled`, and nothing is sent.",
        reason: "A stalled connection must not exhaust memory.")

    package static let credentials = Limit(
        "credentials of a session", 64, .items,
        beyond: "The call throws `throttled`, or `badArguments` when connecting.",
        reason: "Each is sent again on every connection.")

    package static let printedWarnings = Limit(
        "warnings a minute on standard error, if a program has no `instruments`", 30, .items,
        beyond: "Further warnings are counted, and the next line gives their number. Errors have a limit of their own.",
        reason: "An outage must not flood the log.")

    package static let undeliveredEvents = Limit(
        "events that wait for a program's `instruments` or `onEvent`", 1_000, .items,
        beyond: "The oldest ones are lost.",
        reason: "A slow log handler must not exhaust memory.")

    /// The client's limits, in the order in which the manual lists them. Their settings are options of
    /// `ZooKeeperClient`.
    package static let ofClients: [(title: String, limits: [Limit])] = [
        (
            "In a client",
            [
                clientRequest, clientAnswer, clientUnreadEvents, clientRequests, clientOutput, credentials,
                printedWarnings, undeliveredEvents,
            ]
        )
    ]

    package static let all = ofServers + ofRecovery + ofSecurity + ofClients
}
