import ConclaveCore
import ConclaveReplica
import ConclaveTransport
import ConclaveTree

/// Implements the `snapshot` and `restore` admin commands. Only one of them can run at a time.
final class SnapshotCommands {
    private let context: AdminContext
    private let worker: AdminWorker
    private var isUnderWay = false
    private var lastSuccess: [AdminCommand: Instant] = [:]

    init(_ context: AdminContext, _ worker: AdminWorker) {
        self.context = context
        self.worker = worker
    }

    /// A `snapshot` or `restore` request in progress.
    private struct Transfer {
        let command: AdminCommand
        let caller: AdminCaller
        let connection: HTTPConnection
    }

    func perform(
        _ command: AdminCommand, _ request: HTTPRequest, _ caller: AdminCaller, _ connection: HTTPConnection
    ) throws(HTTPError) {
        guard
            command == .snapshot ? context.configuration.http.allowsSnapshot : context.configuration.http.allowsRestore
        else {
            throw HTTPError(503, "this command is off (admin.\(command.rawValue).enabled)")
        }
        guard command == .snapshot || context.server.ensemble == nil else {
            throw HTTPError(
                503, "only a standalone server is restored this way; restore an ensemble from its files")
        }
        if let length = request["content-length"].flatMap({ Int($0) }) { try SnapshotUpload.check(length: length) }
        guard !isUnderWay else { throw HTTPError(429, "another snapshot or restore is under way") }
        let pause = Int64(context.configuration.http.backupPauseMilliseconds)
        if let left = lastSuccess[command].map({ pause - context.loop.now.milliseconds(since: $0) }), left > 0 {
            throw HTTPError(429, nil, headers: [("Retry-After", "\((left + 999) / 1_000)")])
        }
        isUnderWay = true
        let transfer = Transfer(command: command, caller: caller, connection: connection)
        guard command == .restore else {
            return writeSnapshot(transfer, sends: request.text(of: "streaming") != "false")
        }
        run(transfer, { [configuration = context.configuration] in try SnapshotUpload(configuration) }) {
            self.receive($0, at: 0, transfer)
        }
    }

    private func run<Value: Sendable>(
        _ transfer: Transfer, _ job: @escaping @Sendable () throws -> Value, then done: @escaping (Value) -> Void
    ) { worker.run(job, failed: { self.end(transfer, $0) }, then: done) }

    private func end(_ transfer: Transfer, _ error: HTTPError? = nil) {
        isUnderWay = false
        context.host.record(
            .audited(transfer.caller.auditEntry(transfer.command.rawValue, error == nil ? .success : .failure)))
        guard let error else { return lastSuccess[transfer.command] = context.loop.now }
        transfer.connection.respond(error.response(command: transfer.command.rawValue))
    }

    // MARK: Snapshot

    private func writeSnapshot(_ transfer: Transfer, sends: Bool) {
        // A snapshot that is already being written may lack writes that the caller has seen. Wait for it to finish,
        // record the snapshot count in `before`, and request a new one.
        var before: Int?
        context.repeating(everyMilliseconds: 5) { [self] in
            let written = context.host.storageStatistics.snapshots.count
            if let before, written > before {
                run(
                    transfer,
                    { [folder = context.configuration.snapshotFolder] in try SnapshotDownload(newestIn: folder) }
                ) {
                    self.offer($0, transfer, sends: sends)
                }
            } else if context.server.snapshot == .lacksRoom {
                end(transfer, HTTPError(507, "the disk has no room for a snapshot"))
            } else if context.server.role == .none {
                end(transfer, HTTPError(503, "the server has lost its leader meanwhile"))
            } else {
                if context.server.snapshot == .idle {
                    before = written
                    context.host.requestSnapshot()
                }
                return false
            }
            return true
        }
    }

    private func offer(_ file: SnapshotDownload, _ transfer: Transfer, sends: Bool) {
        end(transfer)
        var response = sends ? HTTPResponse(type: "application/octet-stream") : transfer.command.response([:])
        response.headers = [("last_zxid", "\(file.zxid)"), ("snapshot_size", "\(file.sizeBytes)")]
        guard sends else { return transfer.connection.respond(response) }
        transfer.connection.beginResponse(response, length: file.sizeBytes)
        send(file, from: 0, to: transfer.connection)
    }

    private func send(_ file: SnapshotDownload, from offset: Int, to connection: HTTPConnection) {
        guard offset < file.sizeBytes else { return connection.endResponse() }
        // The response headers have been sent, so closing the connection early is the only way to signal a failure.
        worker.run(
            { try file.part(at: offset) }, failed: { _ in connection.close() },
            then: { part in connection.send(part) { self.send(file, from: offset + part.count, to: connection) } })
    }

    // MARK: Restore

    private func receive(_ file: SnapshotUpload, at offset: Int, _ transfer: Transfer) {
        guard transfer.connection.isOpen else { return isUnderWay = false }
        transfer.connection.onAbort = { self.isUnderWay = false }
        transfer.connection.readBody { [self] part, isLast in
            transfer.connection.onAbort = nil
            run(transfer, { try file.write(part, at: offset) }) { [self] in
                guard isLast else { return receive(file, at: offset + part.count, transfer) }
                let options = context.server.tree.options
                run(transfer, { try file.tree(options) }) { self.install($0, transfer) }
            }
        }
    }

    private func install(_ tree: DataTree, _ transfer: Transfer) {
        context.host.record(
            .logged(
                .warning, "\(transfer.caller.address) restores a snapshot of \(tree.nodeCount) nodes; all sessions end")
        )
        var restoration = Restoration.draining(tree)
        context.repeating(everyMilliseconds: 2) { [self] in
            context.host.advance(&restoration)
            guard case .done(let zxid) = restoration else { return false }
            end(transfer)
            transfer.connection.respond(transfer.command.response(["last_zxid": zxid.rawValue]))
            return true
        }
    }
}
