import ConclaveCore
import ConclaveReplica
import ConclaveTransport
import ConclaveTree

/// `snapshot` and `restore`: for the super user, and one at a time.
extension AdminPort {
    /// One of the two commands, under way.
    private struct Backup {
        let command: AdminCommand
        let visitor: Visitor
        let connection: HTTPConnection
    }

    var snapshotFolder: String { driver.configuration.dataDirectory + "/version-2" }

    func backup(
        _ command: AdminCommand, _ request: HTTPRequest, _ visitor: Visitor, _ connection: HTTPConnection
    ) throws(HTTPError) {
        try requireSuperUser(for: command, request, visitor)
        guard command == .snapshot ? settings.allowsSnapshot : settings.allowsRestore else {
            throw HTTPError(503, "this command is off (admin.\(command.rawValue).enabled)")
        }
        guard command == .snapshot || driver.replica.phase == .alone else {
            throw HTTPError(
                503, "only a standalone server is restored this way; restore an ensemble from its files")
        }
        if let length = request["content-length"].flatMap({ Int($0) }) { try SnapshotUpload.check(length: length) }
        guard !isBackupUnderWay else { throw HTTPError(429, "another snapshot or restore is under way") }
        let pause = Int64(settings.backupPauseMilliseconds)
        if let left = lastBackups[command].map({ pause - driver.loop.now.milliseconds(since: $0) }), left > 0 {
            throw HTTPError(429, nil, headers: [("Retry-After", "\((left + 999) / 1_000)")])
        }
        isBackupUnderWay = true
        let backup = Backup(command: command, visitor: visitor, connection: connection)
        guard command == .restore else { return writeSnapshot(backup, sends: request.text(of: "streaming") != "false") }
        run(backup, { [folder = snapshotFolder] in try SnapshotUpload(in: folder) }) { self.receive($0, at: 0, backup) }
    }

    func requireSuperUser(for command: AdminCommand, _ request: HTTPRequest, _ visitor: Visitor) throws(HTTPError) {
        // A certificate alone is not enough: a browser shows it unasked.
        let reason = "\(command.rawValue) is for the super user"
        guard request["authorization"] != nil else {
            let error = HTTPError(401, "Auth info is missing for the command")
            throw refuse(visitor, error, because: reason + ", with the header Authorization")
        }
        guard visitor.isSuper else {
            driver.writeAudit(visitor.auditEntry(command.rawValue, .failure))
            throw refuse(visitor, HTTPError(403, "Not authorized"), because: reason)
        }
    }

    private func run<Value: Sendable>(
        _ backup: Backup, _ job: @escaping @Sendable () throws -> Value, then done: @escaping (Value) -> Void
    ) { worker.run(job, failed: { self.end(backup, $0) }, then: done) }

    private func end(_ backup: Backup, _ error: HTTPError? = nil) {
        isBackupUnderWay = false
        driver.writeAudit(backup.visitor.auditEntry(backup.command.rawValue, error == nil ? .success : .failure))
        guard let error else { return lastBackups[backup.command] = driver.loop.now }
        backup.connection.respond(error.response(command: backup.command.rawValue))
    }

    // MARK: Snapshot

    private func writeSnapshot(_ backup: Backup, sends: Bool) {
        // One that is under way may lack writes that the caller knows of, so the count is taken behind it.
        var before: Int64?
        driver.monitor.repeating(everyMilliseconds: 5) { [self] in
            let written = driver.storageStatistics.snapshots.count
            if let before, written > before {
                run(backup, { [folder = snapshotFolder] in try SnapshotDownload(newestIn: folder) }) {
                    self.offer($0, backup, sends: sends)
                }
            } else if driver.replica.lacksRoom {
                end(backup, HTTPError(507, "the disk has no room for a snapshot"))
            } else if driver.replica.server.role == .none {
                end(backup, HTTPError(503, "the server has lost its leader meanwhile"))
            } else {
                if !driver.replica.hasSnapshotUnderWay {
                    before = written
                    driver.replica.requestSnapshot()
                }
                return false
            }
            return true
        }
    }

    private func offer(_ file: SnapshotDownload, _ backup: Backup, sends: Bool) {
        end(backup)
        var response = sends ? HTTPResponse(type: "application/octet-stream") : backup.command.response([:])
        response.headers = [("last_zxid", "\(file.zxid)"), ("snapshot_size", "\(file.sizeBytes)")]
        guard sends else { return backup.connection.respond(response) }
        backup.connection.beginAnswer(response, length: file.sizeBytes)
        send(file, from: 0, to: backup.connection)
    }

    private func send(_ file: SnapshotDownload, from offset: Int, to connection: HTTPConnection) {
        guard offset < file.sizeBytes else { return connection.endAnswer() }
        // The head has gone. An answer that ends early is all that can tell of a failure.
        worker.run(
            { try file.part(at: offset) }, failed: { _ in connection.close() },
            then: { part in connection.send(part) { self.send(file, from: offset + part.count, to: connection) } })
    }

    // MARK: Restore

    private func receive(_ file: SnapshotUpload, at offset: Int, _ backup: Backup) {
        guard backup.connection.isOpen else { return isBackupUnderWay = false }
        backup.connection.onAbort = { self.isBackupUnderWay = false }
        backup.connection.readBody { [self] part, isLast in
            backup.connection.onAbort = nil
            run(backup, { try file.write(part, at: offset) }) { [self] in
                guard isLast else { return receive(file, at: offset + part.count, backup) }
                let options = driver.replica.server.tree.options
                run(backup, { try file.tree(options) }) { self.install($0, backup) }
            }
        }
    }

    private func install(_ tree: DataTree, _ backup: Backup) {
        driver.note(
            .warning, "\(backup.visitor.address) restores a snapshot of \(tree.nodeCount) nodes; all sessions end")
        var restoration = Restoration.draining(tree)
        driver.monitor.repeating(everyMilliseconds: 2) { [self] in
            driver.replica.advance(&restoration, at: driver.moment)
            guard case .done(let zxid) = restoration else { return false }
            end(backup)
            backup.connection.respond(backup.command.response(["last_zxid": zxid.rawValue]))
            return true
        }
    }
}
