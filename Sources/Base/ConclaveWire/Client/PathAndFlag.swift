import ConclaveCore

/// The body of an exists, getData or getChildren request: a path and a watch flag, decoded without copying.
@usableFromInline
package struct PathAndFlag: Equatable, Sendable {
    /// The range of the path within the reader's bytes. The path has not been validated.
    @usableFromInline package let path: Range<Int>
    /// Whether the request sets a watch.
    @usableFromInline package let flag: Bool

    @inlinable
    package init(path: Range<Int>, flag: Bool) {
        self.path = path
        self.flag = flag
    }

    /// Decodes the request body. Throws `.null` if the path is null.
    @inlinable
    package init(from reader: inout ByteReader) throws(DecodingError) {
        path = try reader.readPathRange()
        flag = try reader.readBool()
    }
}
