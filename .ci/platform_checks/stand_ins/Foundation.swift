// Foundation has no textual interface in the toolchain, so it cannot be had for another system. These declarations
// stand for the little that the libraries use. The build for Linux checks the same code against the real one. Only the
// types count: nothing here is run. Add only what Apple's Foundation and FoundationEssentials both have.

public struct Data: RandomAccessCollection, MutableCollection, RangeReplaceableCollection, Hashable, Codable, Sendable {
    public init() {}
    public init(_: some Sequence<UInt8>) {}
    public init?(base64Encoded: String) { fatalError() }
    public func base64EncodedString() -> String { fatalError() }
    public var startIndex: Int { fatalError() }
    public var endIndex: Int { fatalError() }
    public subscript(_: Int) -> UInt8 {
        get { fatalError() }
        set { fatalError() }
    }
    public subscript(_: Range<Int>) -> Data {
        get { fatalError() }
        set { fatalError() }
    }
    public mutating func replaceSubrange(_: Range<Int>, with: some Collection<UInt8>) {}
}

public protocol LocalizedError: Error {
    var errorDescription: String? { get }
}

public typealias TimeInterval = Double

public struct Date: Comparable, Hashable, Codable, Sendable {
    public struct ISO8601FormatStyle: Sendable {
        public static var iso8601: Self { fatalError() }
    }

    public init() {}
    public init(timeIntervalSince1970: TimeInterval) {}
    public init(timeIntervalSinceNow: TimeInterval) {}
    public static var now: Date { fatalError() }
    public static var distantPast: Date { fatalError() }
    public static var distantFuture: Date { fatalError() }
    public var timeIntervalSince1970: TimeInterval { fatalError() }
    public var timeIntervalSinceReferenceDate: TimeInterval { fatalError() }
    public var timeIntervalSinceNow: TimeInterval { fatalError() }
    public func timeIntervalSince(_: Date) -> TimeInterval { fatalError() }
    public func addingTimeInterval(_: TimeInterval) -> Date { fatalError() }
    public func formatted(_: ISO8601FormatStyle) -> String { fatalError() }
    public static func < (_: Date, _: Date) -> Bool { fatalError() }
}

public struct TimeZone: Hashable, Codable, Sendable {
    public static var gmt: TimeZone { fatalError() }
}

public struct Locale: Hashable, Codable, Sendable {}

public struct DateComponents: Codable, Sendable {
    public init(year: Int? = nil, month: Int? = nil, hour: Int? = nil, minute: Int? = nil) { fatalError() }
    public var year: Int?
    public var month: Int?
    public var day: Int?
}

public struct Calendar: Hashable, Codable, Sendable {
    public enum Identifier: Sendable { case gregorian }
    public enum Component: Sendable { case year, month, day }

    public init(identifier: Identifier) { fatalError() }
    public var timeZone: TimeZone
    public func date(from: DateComponents) -> Date? { fatalError() }
    public func dateComponents(_: Set<Component>, from: Date) -> DateComponents { fatalError() }
}

public struct Decimal: Hashable, Codable, Sendable {
    public init?(string: String) { fatalError() }
    public var description: String { fatalError() }
}

public struct UUID: Hashable, Codable, Sendable {
    public init?(uuidString: String) { fatalError() }
    public var uuidString: String { fatalError() }
}

public struct URL: Hashable, Codable, Sendable {
    public init?(string: String) { fatalError() }
}

open class JSONEncoder: @unchecked Sendable {
    public struct OutputFormatting: OptionSet, Sendable {
        public let rawValue: UInt
        public init(rawValue: UInt) { fatalError() }
        public static var prettyPrinted: Self { fatalError() }
        public static var sortedKeys: Self { fatalError() }
        public static var withoutEscapingSlashes: Self { fatalError() }
    }

    public init() {}
    public enum KeyEncodingStrategy: Sendable { case useDefaultKeys, convertToSnakeCase }
    open var keyEncodingStrategy = KeyEncodingStrategy.useDefaultKeys
    public enum DateEncodingStrategy: Sendable { case deferredToDate, iso8601 }
    open var dateEncodingStrategy = DateEncodingStrategy.deferredToDate
    open var outputFormatting: OutputFormatting = []
    open func encode(_: some Encodable) throws -> Data { fatalError() }
}

open class JSONDecoder: @unchecked Sendable {
    public enum DateDecodingStrategy: Sendable {
        case deferredToDate, iso8601
        case custom(@Sendable (any Decoder) throws -> Date)
    }

    public init() {}
    public enum KeyDecodingStrategy: Sendable { case useDefaultKeys, convertFromSnakeCase }
    open var keyDecodingStrategy = KeyDecodingStrategy.useDefaultKeys
    open var dateDecodingStrategy = DateDecodingStrategy.deferredToDate
    open func decode<Value: Decodable>(_: Value.Type, from: Data) throws -> Value { fatalError() }
}
