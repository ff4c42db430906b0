import ConclaveLibC

extension Socket {
    /// What a read would find.
    package enum Peeked: Equatable, Sendable {
        case byte(UInt8)
        case nothingYet
        /// The peer has finished, or the connection is broken.
        case end
    }

    /// Looks at the next byte without consuming it (MSG_PEEK).
    package func peek() -> Peeked {
        var byte: UInt8 = 0
        let count = recv(descriptor.rawValue, &byte, 1, Int32(MSG_PEEK))
        if count < 0, Errno.current == .wouldBlock || Errno.current == .interrupted { return .nothingYet }
        return count > 0 ? .byte(byte) : .end
    }
}
