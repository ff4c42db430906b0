/// The operations that an entry of an access control list allows.
///
/// Permissions are a 32-bit integer on the wire, and are written as the letters `cdrwa` in shells.
public struct Permissions: OptionSet, Hashable, Sendable {
    /// The bits as they travel on the wire.
    public let rawValue: Int32

    /// Creates permissions from their wire representation.
    public init(rawValue: Int32) { self.rawValue = rawValue }

    /// Read the data and list the children.
    public static let read = Permissions(rawValue: 1)
    /// Set the data.
    public static let write = Permissions(rawValue: 2)
    /// Create children.
    public static let create = Permissions(rawValue: 4)
    /// Delete children.
    public static let delete = Permissions(rawValue: 8)
    /// Change the access control list.
    public static let admin = Permissions(rawValue: 16)
    /// All five permissions.
    public static let all: Permissions = [.read, .write, .create, .delete, .admin]
}

/// A principal within one authentication scheme.
public struct Identity: Hashable, Sendable {
    /// The scheme: `world`, `auth`, `digest`, `ip`, `x509`, `sasl`, or a custom scheme configured on the server.
    public var scheme: String
    /// The name within the scheme; `anyone` for `world`, `user:base64(hash)` for `digest`, an address for `ip`.
    public var id: String

    /// Creates an identity from a scheme and a name within that scheme.
    public init(scheme: String, id: String) {
        self.scheme = scheme
        self.id = id
    }

    /// The identity that matches every client.
    public static let anyone = Identity(scheme: "world", id: "anyone")
    /// A placeholder for the node's creator. The server replaces it with the connection's authenticated identities.
    public static let creator = Identity(scheme: "auth", id: "")
}

/// One entry of an access control list: what one identity may do.
public struct ACL: Hashable, Sendable {
    /// The operations that this entry allows.
    public var permissions: Permissions
    /// The identity to which the permissions are granted.
    public var identity: Identity

    /// Creates an entry that grants `permissions` to `identity`.
    public init(_ permissions: Permissions, for identity: Identity) {
        self.permissions = permissions
        self.identity = identity
    }
}

extension [ACL] {
    /// Grants all permissions to every client. This is the default in most client libraries.
    public static let open = [ACL(.all, for: .anyone)]
    /// Grants every client permission to read, and grants no other permissions.
    public static let readOnly = [ACL(.read, for: .anyone)]
    /// Grants all permissions to the node's creator only. The connection must be authenticated.
    public static let creatorOnly = [ACL(.all, for: .creator)]
    /// A placeholder that the client replaces with its default ACL; see the client's `defaultACL` option.
    public static let clientDefault: [ACL] = []
}

extension [ACL] {
    /// The permissions of an unauthenticated client, from `world:anyone` entries and from `ip` entries that match every
    /// address.
    package var grantedToEverybody: Permissions {
        reduce([]) { granted, entry in
            let mask = entry.identity.scheme == "ip" ? entry.identity.id.split(separator: "/").dropFirst().first : nil
            return entry.identity == .anyone || mask.flatMap { Int($0) } == 0
                ? granted.union(entry.permissions) : granted
        }
    }

    /// Whether an unauthenticated client may do more than read.
    package var grantsChangesToEverybody: Bool {
        !grantedToEverybody.isDisjoint(with: [.write, .create, .delete, .admin])
    }

    /// The list in shell notation, such as `world:anyone:r,sasl:bob:cdrwa`.
    package var text: String {
        map { "\($0.identity.scheme):\($0.identity.id):\($0.permissions.letters)" }.joined(separator: ",")
    }
}

extension Permissions {
    /// The letter for each permission, in the order in which Apache ZooKeeper prints them.
    package static let lettered: [(letter: Character, permission: Permissions)] = [
        ("c", .create), ("d", .delete), ("r", .read), ("w", .write), ("a", .admin),
    ]

    package var letters: String { String(Self.lettered.filter { contains($0.permission) }.map(\.letter)) }
}
