import ConclaveClient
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

extension QueueSettings {
    /// Creates the settings from the arguments of a queue's initialiser.
    init(
        at path: String, _ ordering: QueueOrdering, _ layout: QueueLayout, limit: Int?, deliveries: Int?,
        identity: String?, acl: [ACL], _ client: any SessionSource
    ) {
        self.init(
            path: path, ordering: ordering, layout: layout, limit: limit.map { max(1, $0) },
            deliveryLimit: deliveries.map { max(1, $0) }, identity: identity ?? client.runtime.processIdentity, acl: acl
        )
    }
}
