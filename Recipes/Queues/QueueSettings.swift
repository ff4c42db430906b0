import ConclaveCore

/// What a queue is like; the same for all its users, except for identity and access.
struct QueueSettings: Sendable {
    let path: String
    let ordering: QueueOrdering
    let layout: QueueLayout
    let limit: Int?
    let deliveryLimit: Int?
    let identity: String
    let acl: [ACL]
}
