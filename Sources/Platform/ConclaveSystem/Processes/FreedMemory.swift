import CConclavePlatform

/// Controls how much freed memory the allocator keeps. This has an effect only with glibc.
package enum FreedMemory {
    private static let keptBytes: Int32 = 16 << 20
    private static let largestBuffer: Int32 = 4 << 20

    /// Makes the allocator keep some megabytes of freed memory for reuse. Call this only in dedicated server processes.
    ///
    /// Otherwise a server that sends many large replies spends half of its time on page faults. Does nothing if the
    /// environment sets `MALLOC_TRIM_THRESHOLD_` or `MALLOC_MMAP_THRESHOLD_`.
    package static func keepSome() {
        let environment = ProcessEnvironment.all
        guard environment["MALLOC_TRIM_THRESHOLD_"] == nil, environment["MALLOC_MMAP_THRESHOLD_"] == nil else { return }
        conclave_keep_freed_memory(keptBytes, largestBuffer)
    }
}
