import ConclaveCore

extension ByteReader {
    /// Reads a path and returns its range within the reader's bytes. Throws if the path is null.
    @inlinable @inline(__always)
    package mutating func readPathRange() throws(DecodingError) -> Range<Int> {
        guard let range = try readRange() else { throw .null("path") }
        return range
    }

    /// Reads a path without validating it. Throws if the path is null.
    @inlinable
    package mutating func readPath() throws(DecodingError) -> NodePath {
        let range = try readPathRange()
        return NodePath(utf8: Array(bytes[range]))
    }

    /// Reads a required string. If it is null, this throws an error that names `field`.
    package mutating func readText(_ field: String) throws(DecodingError) -> String {
        guard let text = try readString() else { throw .null(field) }
        return text
    }

    /// Reads a required string, replacing invalid UTF-8 with U+FFFD.
    package mutating func readRepairedText(_ field: String) throws(DecodingError) -> String {
        guard let range = try readRange() else { throw .null(field) }
        return String(decoding: bytes[range], as: UTF8.self)
    }

    /// Reads a vector of paths. A null vector counts as empty, but a null path throws.
    package mutating func readPaths() throws(DecodingError) -> [NodePath] {
        let count = try readCount(minimumElementBytes: 4)
        var paths: [NodePath] = []
        paths.reserveCapacity(count)
        for _ in 0..<count { paths.append(try readPath()) }
        return paths
    }

    /// Reads a vector of strings. A null vector counts as empty, but a null string throws.
    package mutating func readNames() throws(DecodingError) -> [String] {
        let count = try readCount(minimumElementBytes: 4)
        var names: [String] = []
        names.reserveCapacity(count)
        for _ in 0..<count { names.append(try readText("name")) }
        return names
    }

    /// Reads a vector of identities. A null vector counts as empty.
    package mutating func readIdentities() throws(DecodingError) -> [Identity] {
        let count = try readCount(minimumElementBytes: 8)
        var identities: [Identity] = []
        identities.reserveCapacity(count)
        for _ in 0..<count { identities.append(try readIdentity(.strict)) }
        return identities
    }
}

extension ByteWriter {
    package mutating func writePaths(_ paths: [NodePath]) {
        writeInt32(Int32(paths.count))
        for path in paths { writePath(path) }
    }

    package mutating func writeNames(_ names: [String]) {
        writeInt32(Int32(names.count))
        for name in names { writeString(name) }
    }

    /// Appends a length-prefixed string. `nil` is written as the length -1.
    package mutating func writeOptionalString(_ text: String?) {
        guard let text else { return writeInt32(-1) }
        writeString(text)
    }

    package mutating func writeIdentities(_ identities: [Identity]) {
        writeInt32(Int32(identities.count))
        for identity in identities { writeIdentity(identity) }
    }

    /// Appends the bytes of a span with a length prefix.
    @inlinable
    package mutating func writeBuffer(_ value: Span<UInt8>) {
        writeWords(Int32(value.count).word, then: value)
    }

    /// Appends the bytes of a span without a length prefix.
    @inlinable
    package mutating func writeSpan(_ value: Span<UInt8>) {
        writeWords((), then: value)
    }
}
