import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The settings of a semaphore, and the paths of its nodes.
struct SemaphorePlan: Sendable {
    /// Where the maximum number of leases is defined.
    enum Limit: Sendable {
        /// The client passes the limit itself.
        case fixed(Int)
        /// The limit is stored as four bytes in the node at this path, which is created with the initial value if it is
        /// missing.
        case shared(String, initially: Int32)
    }

    let path: String
    let limit: Limit
    /// The data of the nodes, or `nil` for the host name and the process id.
    let identity: String?
    let acl: [ACL]

    var locks: String { SemaphoreChild.locks.path(below: path) }
    var leases: String { SemaphoreChild.leases.path(below: path) }

    /// Returns the path of an attempt's queue node, without the sequence number that the server appends.
    func queueNode(of attempt: AttemptID) -> String { locks + "/_c_\(attempt.text)-lock-" }

    /// Returns the paths of `count` leases for an attempt whose queue node has the sequence number `number`.
    func leaseNodes(_ count: Int, of attempt: AttemptID, number: Int32, under limit: LeaseLimit) -> [String] {
        let end = "\(limit.text)-\(ContenderMarks.lease)\(ContenderName.digits(of: number))"
        return (0..<count).map { place in leases + "/_c_\(attempt.text)-\(place == 0 ? "" : "\(place + 1)-")\(end)" }
    }
}

/// The four bytes of a limit: a big-endian number, as Curator's `SharedCount` writes it.
enum SharedLimit {
    static func encode(_ value: Int32) -> [UInt8] {
        (0..<4).map { UInt8(truncatingIfNeeded: value >> (24 - 8 * $0)) }
    }

    /// The number in the node at a path; throws `badConfiguration` for anything but four bytes.
    static func decode(_ bytes: [UInt8], at path: String) throws(ZooKeeperError) -> Int {
        guard bytes.count == 4 else {
            throw ZooKeeperError(.badConfiguration, path: path, message: "the limit must be four bytes, big-endian")
        }
        return Int(bytes.reduce(0) { $0 << 8 | Int32($1) })
    }
}
