import ConclaveClient
import ConclaveCore
import ConclaveLibC
import ConclaveSystem
import Synchronization

/// The file to which `--output` writes the values of a node.
///
/// A file that this process creates is private to its user unless everybody may read the node. A file that existed
/// before keeps its mode, with which its owner has chosen the readers.
final class OutputFile: Sendable {
    private static let privateMode: UInt16 = 0o600

    let name: String
    private let node: String
    /// Whether this process has created the file for a public value, so that it must restrict it for a private one.
    private let isCreatedPublic = Atomic(false)

    init(_ name: String, for node: String) {
        self.name = name
        self.node = node
    }

    /// Replaces the file atomically.
    /// - Throws: if the file cannot be written, in which case its content is unchanged.
    func write(_ value: [UInt8], on client: ZooKeeperClient) async throws {
        let isNew = access(name, F_OK) != 0
        var mode = Self.privateMode
        if isNew || isCreatedPublic.load(ordering: .relaxed) {
            let isPublic = try await everybodyMayRead(on: client)
            if isPublic {
                mode = 0o666
            } else if !isNew, chmod(name, mode_t(mode)) != 0 {
                throw failure(SystemError("chmod"))
            }
            isCreatedPublic.store(isPublic, ordering: .relaxed)
        }
        do { try AtomicFile.write(value, to: name, modeIfNew: mode) } catch { throw failure(error) }
    }

    private func everybodyMayRead(on client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        do { return try await client.acl(of: node).acl.grantedToEverybody.contains(.read) } catch {
            // The node was deleted or restricted after its value had been read.
            guard error.code == .noNode || error.code == .noAuth else { throw error }
            return false
        }
    }

    private func failure(_ error: SystemError) -> ToolFailure {
        ToolFailure("cannot write \(name): \(error.errno == .invalid ? error.call : "\(error)")")
    }
}
