/// How bytes are written and made durable, sector by sector.
extension SimulatedDisk.Inode {
    mutating func write(_ bytes: [UInt8], at offset: Int) {
        guard !bytes.isEmpty else { return }
        let end = offset + bytes.count
        if current.content.count < end {
            current.content.append(contentsOf: [UInt8](repeating: 0, count: end - current.content.count))
        }
        current.content.replaceSubrange(offset..<end, with: bytes)
        if current.size < end {
            current.size = end
            isSizeDirty = true
        }
        let sector = SimulatedDisk.sectorBytes
        dirty.formUnion(offset / sector...(end - 1) / sector)
    }

    mutating func resize(to size: Int) {
        current.size = size
        isSizeDirty = true
        if current.content.count > size { current.content.removeSubrange(size...) }
    }

    mutating func makeDurable() {
        for sector in dirty { durable.take(sector, from: current) }
        if isSizeDirty { durable.resize(to: current.size) }
        forgetDirty()
    }

    mutating func forgetDirty() {
        dirty = []
        isSizeDirty = false
    }
}

extension SimulatedDisk.Image {
    private static let zeroSector = [UInt8](repeating: 0, count: SimulatedDisk.sectorBytes)

    /// Copies one sector; the size does not change, except to make room for it.
    mutating func take(_ sector: Int, from other: Self) {
        let start = sector * SimulatedDisk.sectorBytes
        let end = min(start + SimulatedDisk.sectorBytes, other.size)
        guard start < end else { return }
        // Loops over bytes would dominate a debug build, so every step here copies a whole array.
        while content.count < end { content += Self.zeroSector.prefix(end - content.count) }
        var bytes = start < other.content.count ? Array(other.content[start..<min(end, other.content.count)]) : []
        bytes += Self.zeroSector.prefix(end - start - bytes.count)
        unsafe content.withUnsafeMutableBytes { target in
            unsafe bytes.withUnsafeBytes {
                unsafe UnsafeMutableRawBufferPointer(rebasing: target[start..<end]).copyMemory(from: $0)
            }
        }
        size = max(size, end)
    }

    mutating func resize(to size: Int) {
        self.size = size
        if content.count > size { content.removeSubrange(size...) }
    }
}
