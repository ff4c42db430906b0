import ConclaveCore

/// The configuration of a queue. All clients of a queue use the same values, except for `identity` and `acl`.
struct QueueSettings: Sendable {
    let path: String
    let ordering: QueueOrdering
    let layout: QueueLayout
    let limit: Int?
    let deliveryLimit: Int?
    let identity: String
    let acl: [ACL]
}
