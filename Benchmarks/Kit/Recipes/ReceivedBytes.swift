import Foundation

/// What the kernel has received for this process.
enum ReceivedBytes {
    /// Returns the payload bytes that all currently open TCP connections have received. The result is always 0 on
    /// systems other than Linux.
    static func total() -> Int {
        #if os(Linux)
        // Without the folder the total is 0, which `figure` refuses.
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")) ?? []
        return names.compactMap { Int32($0) }.reduce(0) { sum, descriptor in
            // Linux's `struct tcp_info` has `tcpi_bytes_received` at byte 128; glibc's ends before it.
            var info = [UInt64](repeating: 0, count: 17)
            var size = socklen_t(info.count * 8)
            let isTCP = getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &size) == 0
            return isTCP ? sum + Int(info[16]) : sum
        }
        #else
        return 0
        #endif
    }

    /// Returns the figure for `bytes` divided among `count` grants or items.
    static func figure(_ bytes: Int, among count: Int) throws(LoadError) -> RecipeFigure {
        guard bytes > 0 else { throw LoadError("this system does not tell how many bytes a connection has received") }
        return RecipeFigure(value: Double(bytes) / Double(count), unit: .bytes)
    }
}
