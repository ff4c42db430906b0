import RecipeLayouts

/// The limit under which a lease was granted. It is part of the lease's name, so that a listing shows it.
///
/// ```
/// _c_<uuid>-max4-lease-0000000005       the holder has the fixed limit 4
/// _c_<uuid>-stored4-lease-0000000005    the limit's node held 4 when the lease was granted
/// ```
///
/// Curator and release 0.4.0 only count the leases, so they accept these names.
struct LeaseLimit: Equatable {
    let number: Int
    /// Whether the limit comes from a node.
    let isStored: Bool

    /// A stored limit that has been raised so far that only the holders' fixed limits matter.
    static let highest = LeaseLimit(number: .max, isStored: true)

    /// The part of a lease's name that states the limit.
    var text: String { "\(isStored ? "stored" : "max")\(number)" }
}

extension LeaseLimit {
    /// Returns `nil` if the name states no limit, as those of Curator and release 0.4.0 do not.
    init?(lease name: String) {
        // Drop "-lease-" and the ten digits of the sequence number.
        let head = name.utf8.dropLast(ContenderMarks.lease.utf8CodeUnitCount + 11)
        guard let dash = head.lastIndex(of: UInt8(ascii: "-")) else { return nil }
        let text = head[dash...].dropFirst()
        let isStored = text.starts(with: "stored".utf8)
        guard isStored || text.starts(with: "max".utf8),
            let number = Int(Substring(text.drop { $0 > UInt8(ascii: "9") }))
        else { return nil }
        self.init(number: number, isStored: isStored)
    }

    /// Returns how many leases may be held after a grant under this limit: the lowest of it and the holders' limits.
    ///
    /// A stored limit supersedes the values that its node had before, so that raising it admits waiters at once.
    func lowest(with leases: [String]) -> Int {
        leases.reduce(number) { lowest, name in
            guard let other = LeaseLimit(lease: name), !(isStored && other.isStored) else { return lowest }
            return min(lowest, other.number)
        }
    }
}
