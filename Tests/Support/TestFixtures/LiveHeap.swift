import CConclavePlatform
import ConclaveLibC

/// Returns the bytes that this process has allocated and not yet freed.
///
/// Unlike resident memory, this figure does not depend on when the allocator or the kernel takes pages back. It counts
/// the allocations of all threads, so a test that judges by it needs a process of its own.
package func liveHeapBytes() -> Int {
    #if canImport(Darwin)
    var statistics = malloc_statistics_t()
    malloc_zone_statistics(nil, &statistics)
    return statistics.size_in_use
    #else
    // The function and the type of its result have the same name.
    let read: () -> mallinfo2 = mallinfo2
    let statistics = read()
    // The second figure counts the large blocks, which have mappings of their own.
    return statistics.uordblks + statistics.hblkhd
    #endif
}
