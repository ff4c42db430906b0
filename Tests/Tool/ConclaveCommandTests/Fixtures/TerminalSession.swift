import ConclaveCommandKit
import ConclaveSystem
import Foundation
import TestLanes
import Testing

#if os(Linux)
/// A program that was started from a terminal whose keys a test presses.
struct TerminalSession {
    private let keyboard: FileDescriptor
    private let process: Int32

    /// - Parameter environment: the whole of it; `PATH` finds `setsid`, which gives the program its terminal.
    init(_ words: [String], environment: [String: String]) throws {
        let number = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC)
        try #require(number >= 0)
        keyboard = FileDescriptor(rawValue: number)
        // What unlockpt(3) and ptsname(3) do; Swift does not see them. TIOCSPTLCK and TIOCGPTN.
        var (unlocked, name): (Int32, Int32) = (0, -1)
        try #require(ioctl(number, 0x4004_5431, &unlocked) == 0 && ioctl(number, 0x8004_5430, &name) == 0)
        let screen = FileDescriptor(rawValue: open("/dev/pts/\(name)", O_RDWR | O_NOCTTY | O_CLOEXEC))
        defer { screen.close() }
        var spawn = Spawn(
            Array("setsid".utf8), (["setsid", "--ctty"] + words).map { Array($0.utf8) },
            environment: environment.map { Array("\($0)=\($1)".utf8) })
        spawn.input = screen
        process = try spawn.start()
    }

    func type(_ key: UInt8) { try? keyboard.writeAll([key]) }

    /// Waits for the program's end and closes the terminal.
    func ending() async throws -> ConclaveSystem.ExitStatus {
        defer { keyboard.close() }
        var status: Int32 = 0
        try await until { waitpid(process, &status, WNOHANG) == process }
        let signal = status & 0x7F
        return signal == 0 ? .exited(code: status >> 8 & 0xFF) : .signalled(Signal(rawValue: signal))
    }
}
#endif
