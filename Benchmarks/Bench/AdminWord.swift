import Foundation

/// Sends four-letter words to a local server.
enum AdminWord {
    /// Returns one whole number from the answer to `mntr`, or `nil` if the server does not tell it.
    static func metric(_ name: String, port: UInt16) -> Int? {
        // A server on a busy machine may need more than one attempt.
        var answer: String?
        for _ in 0..<10 where answer == nil { answer = ask("mntr", port: port) }
        let line = answer?.split(separator: "\n").first { $0.hasPrefix(name + "\t") }
        return line.flatMap { Int($0.dropFirst(name.count + 1)) }
    }

    /// Returns the whole answer, or `nil` if no server listens or the answer takes longer than a second.
    static func ask(_ word: String, port: UInt16) -> String? {
        #if canImport(Glibc)
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        #else
        let descriptor = socket(AF_INET, SOCK_STREAM, 0)
        #endif
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var limit = timeval(tv_sec: 1, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        let connected = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard connected == 0, send(descriptor, word, word.utf8.count, 0) == word.utf8.count else { return nil }
        var answer: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: 4096)
        while true {
            let count = recv(descriptor, &piece, piece.count, 0)
            guard count >= 0 else { return nil }
            guard count > 0 else { return String(decoding: answer, as: UTF8.self) }
            answer += piece[..<count]
        }
    }
}
