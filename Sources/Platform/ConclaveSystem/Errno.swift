import ConclaveLibC

/// The number that the C library leaves in `errno`, with the text of strerror(3).
package struct Errno: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    package let rawValue: Int32

    @inlinable
    package init(rawValue: Int32) { self.rawValue = rawValue }

    /// The error of this thread's last failed system call.
    package static var current: Errno { Errno(rawValue: errno) }

    package static let interrupted = Errno(rawValue: EINTR)
    package static let wouldBlock = Errno(rawValue: EAGAIN)
    package static let inProgress = Errno(rawValue: EINPROGRESS)
    package static let notFound = Errno(rawValue: ENOENT)
    package static let exists = Errno(rawValue: EEXIST)
    package static let noSpace = Errno(rawValue: ENOSPC)
    package static let overQuota = Errno(rawValue: EDQUOT)
    package static let notPermitted = Errno(rawValue: EPERM)
    package static let accessDenied = Errno(rawValue: EACCES)
    package static let readOnlyFileSystem = Errno(rawValue: EROFS)
    package static let invalid = Errno(rawValue: EINVAL)
    package static let tooManyOpenFiles = Errno(rawValue: EMFILE)
    package static let tooManyOpenFilesInSystem = Errno(rawValue: ENFILE)
    package static let argumentListTooLong = Errno(rawValue: E2BIG)
    package static let noBuffers = Errno(rawValue: ENOBUFS)
    package static let noMemory = Errno(rawValue: ENOMEM)
    package static let brokenPipe = Errno(rawValue: EPIPE)
    package static let connectionReset = Errno(rawValue: ECONNRESET)
    package static let timedOut = Errno(rawValue: ETIMEDOUT)
    package static let addressInUse = Errno(rawValue: EADDRINUSE)
    package static let addressNotAvailable = Errno(rawValue: EADDRNOTAVAIL)
    package static let familyNotSupported = Errno(rawValue: EAFNOSUPPORT)
    package static let cancelled = Errno(rawValue: ECANCELED)

    /// Whether a descriptor or socket could not be created because of a descriptor limit or a lack of kernel memory.
    package var isDescriptorShortage: Bool {
        self == .tooManyOpenFiles || self == .tooManyOpenFilesInSystem || self == .noBuffers || self == .noMemory
    }

    /// Whether the error means that this machine lacks the requested address or its whole address family.
    package var isAddressMissing: Bool { self == .addressNotAvailable || self == .familyNotSupported }

    package var description: String {
        // strerror_r has two incompatible signatures, so use strerror. It returns constant strings for known error
        // numbers, which makes it safe to call from several threads.
        guard let text = strerror(rawValue) else { return "error \(rawValue)" }
        return String(cString: text)
    }
}

/// A call into the operating system failed.
package struct SystemError: Error, Equatable, Sendable, CustomStringConvertible {
    package let errno: Errno
    /// The name of the C function that failed, with its argument if that makes the message clearer.
    package let call: String

    package init(_ call: String, errno: Errno = .current) {
        self.errno = errno
        self.call = call
    }

    package var description: String { call + ": " + errno.description }
}
