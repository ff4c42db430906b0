import ConclaveClient
import ConclaveCore
import ConclaveWire
import RecipeLayouts
import Testing

@testable import Recipes

/// The first write of an item or value is padded to the length of the longest request that it can need later. A server
/// that accepts the write therefore accepts the later requests too.
@Suite("Padding that reserves room for later requests")
struct QueuePaddingTests {
    private static let id = AttemptID(high: 1, low: 2)

    /// The length of the frame that a client with this chroot sends.
    private static func length(_ operations: [WriteOperation], below root: String) -> Int {
        let parts = operations.map { operation -> ClientRequest in
            let path = NodePath(root + operation.path)
            return switch operation {
            case .create(_, let data, let mode, let acl):
                .create(CreateRequest(path: path, data: data, acl: acl, mode: mode, wantsStat: true))
            case .delete(_, let version): .delete(path: path, version: version ?? -1)
            case .setData(_, let data, let version): .setData(path: path, data: data, version: version ?? -1)
            case .check(_, let version): .check(path: path, version: version ?? -1)
            }
        }
        var writer = ByteWriter()
        writer.writeRequestFrame(xid: 1, parts.count == 1 ? parts[0] : .multi(parts))
        return writer.count
    }

    private static func text(_ count: Int) -> String { String(repeating: "n", count: count) }

    @Test("Claiming, dead-lettering or returning a large item never needs a longer request than its put did")
    func items() throws {
        var random = SeededRandom(seed: 10)
        for round in 0..<400 {
            let root = Bool.random(using: &random) ? "" : "/" + Self.text(.random(in: 1...60, using: &random))
            let path = "/" + Self.text(.random(in: 1...200, using: &random))
            let acl =
                Bool.random(using: &random)
                ? [ACL].open
                : [ACL](
                    repeating: ACL(.all, for: Identity(scheme: "digest", id: "somebody:hr7MH4c4FTwzyLYvKmDyhUSgKhg=")),
                    count: .random(in: 1...5, using: &random))
            let layout = QueueLayout.allCases.randomElement(using: &random) ?? .zooKeeper
            let size = Int.random(
                in: RecipeLimits.largeItem.value...(RecipeLimits.largeItem.value + 4_096), using: &random)
            let identity = Self.text(.random(in: 0...2_000, using: &random))
            let nodes = QueueNodes(items: path)
            let prefix = try #require(layout.prefix(for: .atTheEnd))
            let data = layout.data(for: [UInt8](repeating: 1, count: size))
            let create = WriteOperation.create(
                NodePath.text(of: prefix, below: path), data, mode: .persistentSequential, acl: acl)
            // The shortest form: the mark is there already.
            let note = QueueMark(path: nodes.marks + "/m", exists: true).write(
                Self.id, padding: QueuePadding.padding(for: [create], rootBytes: root.utf8.count), acl: acl)
            let room = Self.length([note, create], below: root)

            for place in [nodes, QueueNodes(items: nodes.dead)] {
                let name = try #require(QueueItemName(prefix + "0000000042", ordering: .arrival))
                let candidate = QueueCandidate(name: name, data: data, version: 3)
                let removal = place.removal(of: candidate, acl: acl)
                let later = [
                    place.claiming(of: candidate, QueueClaim.data(Self.id, identity: identity), acl: acl),
                    removal + [.create(nodes.dead + "/qn-", data, mode: .persistentSequential, acl: acl)],
                    removal + [create],
                ]
                let stamp: [WriteOperation] = [
                    .check(place.items, version: 1), .check(place.stamp + "/7fffffffffffffff", version: nil),
                ]
                for operations in later {
                    #expect(
                        Self.length(operations + stamp, below: root) <= room, "round \(round), \(operations[0].path)")
                }
            }
        }
    }

    @Test("The put of a small item is not padded")
    func smallItems() {
        let create = WriteOperation.create("/q/qn-", [UInt8](repeating: 1, count: RecipeLimits.largeItem.value - 1))
        #expect(QueuePadding.padding(for: [create], rootBytes: 0) == 0)
    }

    @Test("Republishing a large value and pruning its history needs no longer a request than its first publish")
    func values() {
        for size in [RecipeLimits.largeItem.value, 500_000] {
            let bytes = [UInt8](repeating: 1, count: size)
            let first = RevisionWrite(first: bytes, at: "/c/v", limit: 3)
            let later = RevisionWrite(
                bytes, as: 401, of: "/c/v", after: .setData("/c/v", bytes, version: 400),
                entries: (0...400).map { VersionName($0) }, limit: 3)
            #expect(Self.length(later.operations, below: "") <= Self.length(first.operations, below: ""))
            #expect(later.leftovers.count == RecipeLimits.deletedRevisions.value)
        }
    }

    @Test("A consumer's long identity is truncated at a character boundary in its claim")
    func identities() {
        let long = String(repeating: "é", count: 200)
        let claim = QueueClaim.identity(in: QueueClaim.data(Self.id, identity: "a" + long))
        #expect(claim == "a" + String(repeating: "é", count: 127))
        #expect(QueueClaim.identity(in: QueueClaim.data(Self.id, identity: "host 7")) == "host 7")
    }
}
