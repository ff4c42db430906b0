// Replacements for two members of the standard library that the oldest supported platforms lack.

extension Array where Element: BitwiseCopyable {
    /// A read-only view of the elements.
    ///
    /// The standard library's `span` needs macOS 26, because an array of objects may be a bridged `NSArray` with no
    /// contiguous storage. This property hides it throughout the package, on Linux too, so that the tests run the
    /// code that ships on macOS 15. Delete it when macOS 26 is the minimum.
    @inlinable
    package var span: Span<Element> {
        @_lifetime(borrow self)
        @inline(__always)
        borrowing get {
            // SAFETY: An array of plain values is never bridged lazily, so the pointer refers to the array's own
            // storage. That storage can neither move nor change while the array is borrowed.
            let elements = unsafe UnsafeBufferPointer(start: _baseAddressIfContiguous, count: count)
            // SAFETY: The span ends with the borrow of the array.
            return unsafe _overrideLifetime(Span(_unsafeElements: elements), borrowing: self)
        }
    }
}

extension [UInt8] {
    /// Appends bytes that `fill` writes directly into the array's storage.
    ///
    /// - Parameter fill: receives a buffer of exactly `capacity` bytes, and returns how many bytes it has written to
    ///   the start of that buffer. If it throws, the array keeps its contents.
    @inlinable
    @inline(__always)
    package mutating func append<Failure>(
        atMost capacity: Int, filledBy fill: (UnsafeMutableRawBufferPointer) throws(Failure) -> Int
    ) throws(Failure) {
        #if compiler(>=6.3)
        try append(addingCapacity: capacity) { space throws(Failure) in
            // SAFETY: The pointer does not leave the closure.
            try unsafe space.withUnsafeMutableBufferPointer { buffer, written throws(Failure) in
                // SAFETY: The buffer has at least `capacity` bytes, and only those that `fill` has written are kept.
                written = try unsafe fill(UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: capacity))
            }
        }
        #elseif DEBUG
        // Without optimisation, the zeroing below takes about a second for each megabyte, which can time out a session.
        let scratch = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: capacity)
        // SAFETY: The buffer was allocated above, and does not leave this function.
        defer { unsafe scratch.deallocate() }
        // SAFETY: Only the bytes that `fill` has written are copied.
        try unsafe append(contentsOf: scratch.extracting(..<fill(UnsafeMutableRawBufferPointer(scratch))))
        #else
        // Swift 6.2 cannot append uninitialised memory, so the new bytes are zeroed first.
        let start = count
        var written = 0
        append(contentsOf: repeatElement(0, count: capacity))
        defer { removeLast(capacity - written) }
        // SAFETY: The pointer does not leave the closure.
        written = try unsafe withUnsafeMutableBufferPointer { buffer throws(Failure) in
            // SAFETY: The array has `capacity` bytes after `start`.
            try unsafe fill(UnsafeMutableRawBufferPointer(buffer.extracting(start...)))
        }
        #endif
    }
}
