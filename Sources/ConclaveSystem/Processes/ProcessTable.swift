#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#elseif canImport(Darwin)
import Darwin
#endif

/// A process as the system lists it.
package struct ProcessEntry: Hashable, Sendable {
    package let id: Int32
    package let parent: Int32
    package let group: Int32
    package let session: Int32
    /// The name of the program, cut at 15 bytes.
    package let name: String
    /// It has ended, and its parent has not asked how.
    package let isZombie: Bool

    package init(id: Int32, parent: Int32, group: Int32, session: Int32, name: String, isZombie: Bool = false) {
        self.id = id
        self.parent = parent
        self.group = group
        self.session = session
        self.name = name
        self.isZombie = isZombie
    }

    /// Reads `/proc/ID/stat`, proc(5): `ID (NAME) STATE PARENT GROUP SESSION …`. The name may have blanks and brackets.
    package init?(stat: some StringProtocol) {
        guard let open = stat.firstIndex(of: "("), let close = stat.lastIndex(of: ")"), open < close else { return nil }
        let fields = stat[stat.index(after: close)...].split(separator: " ", maxSplits: 4)
        guard fields.count > 3, let id = Int32(stat[..<open].dropLast()), let parent = Int32(fields[1]),
            let group = Int32(fields[2]), let session = Int32(fields[3])
        else { return nil }
        self.init(
            id: id, parent: parent, group: group, session: session, name: String(stat[stat.index(after: open)..<close]),
            isZombie: fields[0] == "Z" || fields[0] == "X")
    }
}

/// All processes of the machine.
package enum ProcessTable {
    /// Those that this process may see, from `/proc`; Linux only, elsewhere none.
    ///
    /// - Cost: one read for each process of the machine. One that is started meanwhile may be missing.
    package static func read() -> [ProcessEntry] {
        #if os(Linux)
        guard let folder = opendir("/proc") else { return [] }
        defer { closedir(folder) }
        var entries: [ProcessEntry] = []
        var buffer = [UInt8](repeating: 0, count: 512)
        while let item = readdir(folder) {
            let name = withUnsafeBytes(of: &item.pointee.d_name) { raw in
                String(decoding: raw.prefix { $0 != 0 }, as: UTF8.self)
            }
            guard let id = Int32(name) else { continue }
            let number = open("/proc/\(id)/stat", O_RDONLY | O_CLOEXEC)
            // It has ended meanwhile.
            guard number >= 0 else { continue }
            let file = FileDescriptor(rawValue: number)
            defer { file.close() }
            guard case .bytes(let count) = buffer.withUnsafeMutableBytes({ file.read(into: $0) }),
                let entry = ProcessEntry(stat: String(decoding: buffer[..<count], as: UTF8.self))
            else { continue }
            entries.append(entry)
        }
        return entries
        #else
        return []
        #endif
    }
}
