import ConclaveCore

/// A message between the tool and a job's guard process. Each has five bytes: a type byte and a little-endian 32-bit
/// number.
package enum JobMessage: Equatable, Sendable {
    /// A moment on the system's clock, which both processes share: the low 32 bits of its milliseconds.
    package struct Time: Equatable, Sendable {
        fileprivate let bits: Int32

        fileprivate init(bits: Int32) { self.bits = bits }

        package init(_ instant: Instant) { bits = Int32(truncatingIfNeeded: instant.milliseconds) }

        /// Reconstructs the full instant. The result is correct within 24 days of `now`, which is the longest possible
        /// session timeout.
        package func instant(near now: Instant) -> Instant {
            Instant(milliseconds: now.milliseconds + Int64(bits &- Int32(truncatingIfNeeded: now.milliseconds)))
        }
    }

    // Messages from the tool to the guard.
    /// Pass a signal on to the job.
    case signal(Int32)
    /// Stop the job with SIGTERM, followed by SIGKILL after the grace period.
    case stop(graceMilliseconds: Int32)
    /// Send SIGTERM at this time, unless a later message replaces the time first. See ``JobDeadlines``.
    case terminateAt(Time)
    /// Send SIGKILL at this time, unless a later message replaces the time first.
    case killAt(Time)
    /// The next four bytes of the ``SessionWill``, which lets the guard close the session if the tool dies.
    case will(Int32)
    /// The tool knows that the job has ended and will manage its own session, so the guard must not close it.
    case dismissed

    // Messages from the guard to the tool.
    /// The job is being stopped because its deadline has passed.
    case overdue
    /// The command has started with this process id.
    case started(Int32)
    /// The command could not be started. The value is the `errno`.
    case failed(Int32)
    /// The command has exited with this status. Its child processes may still be running.
    case exited(Int32)
    /// A signal has ended the command.
    case signalled(Int32)
    /// The last program of the job has ended.
    case over

    package static let byteCount = 5

    package var bytes: [UInt8] {
        let (kind, number): (UInt8, Int32) =
            switch self {
            case .signal(let number): (1, number)
            case .stop(let milliseconds): (2, milliseconds)
            case .started(let number): (3, number)
            case .failed(let number): (4, number)
            case .exited(let number): (5, number)
            case .signalled(let number): (6, number)
            case .over: (7, 0)
            case .terminateAt(let time): (8, time.bits)
            case .killAt(let time): (9, time.bits)
            case .overdue: (10, 0)
            case .will(let word): (11, word)
            case .dismissed: (12, 0)
            }
        return [kind] + (0..<4).map { UInt8(truncatingIfNeeded: number >> ($0 * 8)) }
    }

    /// Decodes a message. Returns `nil` unless `bytes` has exactly ``byteCount`` bytes and a known type.
    package init?(_ bytes: some Collection<UInt8>) {
        guard let kind = bytes.first, bytes.count == Self.byteCount else { return nil }
        let number = bytes.dropFirst().reversed().reduce(Int32(0)) { $0 << 8 | Int32($1) }
        switch kind {
        case 1: self = .signal(number)
        case 2: self = .stop(graceMilliseconds: number)
        case 3: self = .started(number)
        case 4: self = .failed(number)
        case 5: self = .exited(number)
        case 6: self = .signalled(number)
        case 7: self = .over
        case 8: self = .terminateAt(Time(bits: number))
        case 9: self = .killAt(Time(bits: number))
        case 10: self = .overdue
        case 11: self = .will(number)
        case 12: self = .dismissed
        default: return nil
        }
    }

    /// Removes and decodes all complete messages at the start of `buffer`.
    package static func take(from buffer: inout [UInt8]) -> [JobMessage] {
        let whole = buffer.count / byteCount
        defer { buffer.removeFirst(whole * byteCount) }
        return (0..<whole).compactMap { JobMessage(buffer[($0 * byteCount)..<(($0 + 1) * byteCount)]) }
    }
}
