import ConclaveSystem
import Foundation

/// The least that a durable, replicated write costs on this machine.
///
/// A client sends 200 bytes to a leader, which passes them to its followers. Each of these threads overwrites the next
/// part of its log and flushes it, with blocking calls. The leader answers when a majority that includes itself has the
/// bytes on disk. Nothing is decoded or applied, and no commit is announced. A real server cannot work like this,
/// because it could answer no read or ping during a flush.
package enum WriteFloor {
    private static let messageBytes = 200
    private static let logBytes = 8 << 20

    /// Returns the writes per second. The logs are temporary files in `folder`.
    package static func rate(servers: Int, seconds: Double, in folder: String) throws -> Double {
        var descriptors: [Int32] = []
        var threads: [ThreadHandle] = []
        var sockets: [Int32] = []
        defer {
            // Each thread ends at the end of its input. Closing a socket first could make a send raise SIGPIPE.
            for (socket, thread) in zip(sockets, threads).reversed() {
                shutdown(socket, Int32(SHUT_WR))
                thread.join()
            }
            for descriptor in descriptors { close(descriptor) }
        }
        for server in 1...servers {
            let log = try makeLog(at: "\(folder)/floor-\(server)")
            descriptors.append(log)
            let (near, far) = try BareMachine.connection()
            descriptors += [near, far]
            let followers = server == servers ? sockets : []
            threads.append(try ThreadHandle(name: "floor") { serve(far, log: log, followers: followers) })
            sockets.append(near)
        }
        func rate(for length: Double) throws -> Double {
            var message = [UInt8](repeating: 1, count: messageBytes)
            let (leader, begin) = (sockets[servers - 1], ContinuousClock.now)
            var count = 0.0
            repeat {
                guard send(leader, message, messageBytes, 0) == messageBytes, recv(leader, &message, 8, 0) > 0 else {
                    throw LoadError("a write to a file in \(folder) failed")
                }
                count += 1
            } while .now - begin < .seconds(length)
            return count / ((.now - begin) / .seconds(1))
        }
        _ = try rate(for: seconds / 4)
        return try rate(for: seconds)
    }

    /// Creates a file that is already written and flushed, so that a later flush changes no metadata.
    private static func makeLog(at path: String) throws -> Int32 {
        let file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw LoadError("\(path) cannot be made") }
        unlink(path)
        // The kernel caches the bytes of one write as one unit, and a flush of a small unit is quicker.
        let page = [UInt8](repeating: 0, count: 4_096)
        for _ in 0..<logBytes / page.count { _ = write(file, page, page.count) }
        BareMachine.flush(file)
        return file
    }

    /// Stores what arrives, and answers with the number of bytes that are durable. A follower has no `followers`.
    private static func serve(_ socket: Int32, log: Int32, followers: [Int32]) {
        defer { shutdown(socket, Int32(SHUT_WR)) }
        var bytes = [UInt8](repeating: 0, count: 64 * messageBytes)
        var answers = [Int64](repeating: 0, count: 64)
        var events = followers.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        var confirmed = followers.map { _ in Int64(0) }
        var stored: Int64 = 0
        while case let count = recv(socket, &bytes, bytes.count, 0), count > 0 {
            for follower in followers { send(follower, bytes, count, 0) }
            let offset = off_t(stored % Int64(logBytes - bytes.count))
            guard pwrite(log, bytes, count, offset) == count, BareMachine.flush(log) != nil else { return }
            stored += Int64(count)
            while confirmed.count(where: { $0 == stored }) < (followers.count + 1) / 2 {
                poll(&events, nfds_t(events.count), -1)
                for index in events.indices where events[index].revents != 0 {
                    let length = recv(followers[index], &answers, answers.count * 8, 0)
                    guard length >= 8 else { return }
                    confirmed[index] = answers[length / 8 - 1]
                }
            }
            send(socket, &stored, 8, 0)
        }
    }
}
