// The parts of Apple's Foundation that only the tests and benchmarks use. Only the types count: nothing here is run.
// Where Apple's declaration differs from the one on Linux, in `Sendable` or `noasync` for example, follow Apple's.

@_exported import Darwin
@_exported import Dispatch

// MARK: Values

public struct DateInterval: Codable, Sendable {
    public init(start: Date, duration: TimeInterval) { fatalError() }
}

public struct URLComponents: Codable, Sendable {
    public init?(string: String) { fatalError() }
}

public struct CGSize: Codable, Sendable {
    public init(width: Int, height: Int) { fatalError() }
}

public final class UnitDuration: Sendable {
    public class var seconds: UnitDuration { fatalError() }
}

public struct Measurement<UnitType>: Codable {
    public init(value: Double, unit: UnitType) { fatalError() }
}

extension Measurement: Sendable where UnitType: Sendable {}

extension Data {
    public init(count: Int) { fatalError() }
    public init(contentsOf: URL) throws { fatalError() }
    public func write(to: URL) throws { fatalError() }
    public func range(of: Data) -> Range<Int>? { fatalError() }
    public func withUnsafeBytes<Value>(_: (UnsafeRawBufferPointer) throws -> Value) rethrows -> Value { fatalError() }
}

extension Date {
    public init(_: String, strategy: ISO8601FormatStyle) throws { fatalError() }
    public init(timeIntervalSinceReferenceDate: TimeInterval) { fatalError() }
    public static func + (_: Date, _: TimeInterval) -> Date { fatalError() }
    public static func - (_: Date, _: TimeInterval) -> Date { fatalError() }
}

extension TimeZone {
    public static var autoupdatingCurrent: TimeZone { fatalError() }
    public init?(identifier: String) { fatalError() }
    public func secondsFromGMT(for: Date) -> Int { fatalError() }
}

extension UUID {
    public init() { fatalError() }
}

extension Error {
    public var localizedDescription: String { fatalError() }
}

extension LocalizedError {
    public var errorDescription: String? { fatalError() }
}

public struct POSIXError: Error {
    public enum Code { case EADDRNOTAVAIL }

    public init(_: Code) { fatalError() }
}

public class JSONSerialization {
    public static func jsonObject(with: Data) throws -> Any { fatalError() }
    public static func data(withJSONObject: Any) throws -> Data { fatalError() }
}

// MARK: Text

public struct CharacterSet: Sendable {
    public static var whitespaces: Self { fatalError() }
    public static var whitespacesAndNewlines: Self { fatalError() }
}

extension String {
    public struct Encoding: Sendable {
        public static var utf8: Self { fatalError() }
        public static var utf16BigEndian: Self { fatalError() }
        public static var utf16LittleEndian: Self { fatalError() }
    }

    public init(format: String, _: any CVarArg...) { fatalError() }
    public init(contentsOf: URL, encoding: Encoding) throws { fatalError() }
    public init(contentsOfFile: String, encoding: Encoding) throws { fatalError() }
}

extension StringProtocol {
    public func contains(_: some StringProtocol) -> Bool { fatalError() }
    public func data(using: String.Encoding) -> Data? { fatalError() }
    public func components(separatedBy: some StringProtocol) -> [String] { fatalError() }
    public func range(of: some StringProtocol, range: Range<Index>? = nil) -> Range<Index>? { fatalError() }
    public func replacingOccurrences(of: some StringProtocol, with: some StringProtocol) -> String { fatalError() }
    public func trimmingCharacters(in: CharacterSet) -> String { fatalError() }
    public func padding(toLength: Int, withPad: some StringProtocol, startingAt: Int) -> String { fatalError() }
    public func write(to: URL, atomically: Bool, encoding: String.Encoding) throws { fatalError() }
    public func write(toFile: some StringProtocol, atomically: Bool, encoding: String.Encoding) throws { fatalError() }
}

public struct NSRange: Sendable {
    public init(location: Int, length: Int) { fatalError() }
    public var upperBound: Int { fatalError() }
}

public class NSTextCheckingResult {
    public var range: NSRange { fatalError() }
}

public class NSRegularExpression: @unchecked Sendable {
    public struct Options: Sendable {
        public static var anchorsMatchLines: Self { fatalError() }
    }

    public init(pattern: String, options: Options) throws { fatalError() }
    public func matches(in: String, range: NSRange) -> [NSTextCheckingResult] { fatalError() }
}

extension Locale {
    public init(identifier: String) { fatalError() }
}

/// Stands for both `IntegerFormatStyle` and `FloatingPointFormatStyle`.
public struct NumberFormatStyle {
    public enum Grouping { case automatic, never }
    public enum Precision { case significantDigits(Int) }

    public static var number: Self { fatalError() }
    public func grouping(_: Grouping) -> Self { fatalError() }
    public func precision(_: Precision) -> Self { fatalError() }
    public func locale(_: Locale) -> Self { fatalError() }
}

extension Numeric {
    public func formatted(_: NumberFormatStyle) -> String { fatalError() }
}

// MARK: Files

extension URL {
    public init(filePath: String, relativeTo: URL? = nil) { fatalError() }
    public init(fileURLWithPath: String) { fatalError() }
    public var path: String { fatalError() }
    public var lastPathComponent: String { fatalError() }
    public var standardized: URL { fatalError() }
    public func path(percentEncoded: Bool = true) -> String { fatalError() }
    public func appending(path: some StringProtocol) -> URL { fatalError() }
    public func appendingPathComponent(_: String) -> URL { fatalError() }
    public func deletingLastPathComponent() -> URL { fatalError() }
    public func resolvingSymlinksInPath() -> URL { fatalError() }
    public func resourceValues(forKeys: Set<URLResourceKey>) throws -> URLResourceValues { fatalError() }
    public mutating func append(path: some StringProtocol) { fatalError() }
    public mutating func deleteLastPathComponent() { fatalError() }
}

public enum URLResourceKey: Sendable { case fileSizeKey }
public enum FileAttributeKey: Sendable { case posixPermissions }

public struct URLResourceValues {
    public var fileSize: Int? { fatalError() }
}

public func NSTemporaryDirectory() -> String { fatalError() }

public class FileManager {
    public class DirectoryEnumerator: Sequence {
        @available(*, noasync)
        public func makeIterator() -> AnyIterator<Any> { fatalError() }
        public func nextObject() -> Any? { fatalError() }
        public func skipDescendants() { fatalError() }
    }

    public static var `default`: FileManager { fatalError() }
    public var temporaryDirectory: URL { fatalError() }
    @discardableResult
    public func changeCurrentDirectoryPath(_: String) -> Bool { fatalError() }
    public func fileExists(atPath: String) -> Bool { fatalError() }
    public func isExecutableFile(atPath: String) -> Bool { fatalError() }
    public func isWritableFile(atPath: String) -> Bool { fatalError() }
    public func contents(atPath: String) -> Data? { fatalError() }
    public func contentsOfDirectory(atPath: String) throws -> [String] { fatalError() }
    public func contentsOfDirectory(at: URL, includingPropertiesForKeys: [URLResourceKey]?) throws -> [URL] {
        fatalError()
    }
    public func subpathsOfDirectory(atPath: String) throws -> [String] { fatalError() }
    public func enumerator(atPath: String) -> DirectoryEnumerator? { fatalError() }
    public func attributesOfItem(atPath: String) throws -> [FileAttributeKey: Any] { fatalError() }
    public func setAttributes(_: [FileAttributeKey: Any], ofItemAtPath: String) throws { fatalError() }
    @discardableResult
    public func createFile(atPath: String, contents: Data?, attributes: [FileAttributeKey: Any]? = nil) -> Bool {
        fatalError()
    }
    public func createDirectory(at: URL, withIntermediateDirectories: Bool) throws { fatalError() }
    public func createDirectory(atPath: String, withIntermediateDirectories: Bool) throws { fatalError() }
    public func createSymbolicLink(atPath: String, withDestinationPath: String) throws { fatalError() }
    public func destinationOfSymbolicLink(atPath: String) throws -> String { fatalError() }
    public func copyItem(at: URL, to: URL) throws { fatalError() }
    public func copyItem(atPath: String, toPath: String) throws { fatalError() }
    public func moveItem(at: URL, to: URL) throws { fatalError() }
    public func moveItem(atPath: String, toPath: String) throws { fatalError() }
    public func removeItem(at: URL) throws { fatalError() }
    public func removeItem(atPath: String) throws { fatalError() }
}

public class FileHandle: @unchecked Sendable {
    public static var standardOutput: FileHandle { fatalError() }
    public static var standardError: FileHandle { fatalError() }
    public static var nullDevice: FileHandle { fatalError() }
    public var fileDescriptor: Int32 { fatalError() }
    public var availableData: Data { fatalError() }
    public init?(forReadingAtPath: String) { fatalError() }
    public init?(forWritingAtPath: String) { fatalError() }
    public init(forReadingFrom: URL) throws { fatalError() }
    public init(forWritingTo: URL) throws { fatalError() }
    public func read(upToCount: Int) throws -> Data? { fatalError() }
    public func readToEnd() throws -> Data? { fatalError() }
    public func readDataToEndOfFile() -> Data { fatalError() }
    public func write(_: Data) { fatalError() }
    public func seek(toOffset: UInt64) throws { fatalError() }
    @discardableResult
    public func seekToEnd() throws -> UInt64 { fatalError() }
    public func close() throws { fatalError() }
}

public class Bundle: @unchecked Sendable {
    public init(for: AnyClass) { fatalError() }
    public var bundleURL: URL { fatalError() }
}

// MARK: Processes and threads

public class ProcessInfo: @unchecked Sendable {
    public static var processInfo: ProcessInfo { fatalError() }
    public var environment: [String: String] { fatalError() }
    public var processIdentifier: Int32 { fatalError() }
    public var processorCount: Int { fatalError() }
    public var activeProcessorCount: Int { fatalError() }
}

public class Pipe: @unchecked Sendable {
    public init() { fatalError() }
    public var fileHandleForReading: FileHandle { fatalError() }
    public var fileHandleForWriting: FileHandle { fatalError() }
}

public class Process: @unchecked Sendable {
    public init() { fatalError() }
    public var executableURL: URL?
    public var currentDirectoryURL: URL?
    public var arguments: [String]?
    public var environment: [String: String]?
    public var standardInput: Any?
    public var standardOutput: Any?
    public var standardError: Any?
    public var isRunning: Bool { fatalError() }
    public var processIdentifier: Int32 { fatalError() }
    public var terminationStatus: Int32 { fatalError() }
    public func run() throws { fatalError() }
    public func terminate() { fatalError() }
    public func waitUntilExit() { fatalError() }
}

public enum QualityOfService: Sendable { case utility }

public class Thread {
    public init(block: @escaping @Sendable () -> Void) { fatalError() }
    public var name: String?
    public var qualityOfService: QualityOfService
    public var stackSize: Int
    public func start() { fatalError() }
    public static func detachNewThread(_: @escaping @Sendable () -> Void) { fatalError() }
    @available(*, noasync)
    public static func sleep(forTimeInterval: TimeInterval) { fatalError() }
}

open class Operation: @unchecked Sendable {
    public init() { fatalError() }
    open var isCancelled: Bool { fatalError() }
}

public class NSCondition: @unchecked Sendable {
    public init() { fatalError() }
    @available(*, noasync)
    public func lock() { fatalError() }
    @available(*, noasync)
    public func unlock() { fatalError() }
    @available(*, noasync)
    public func wait() { fatalError() }
    @available(*, noasync)
    public func wait(until: Date) -> Bool { fatalError() }
    public func withLock<Value>(_: () throws -> Value) rethrows -> Value { fatalError() }
    public func signal() { fatalError() }
    public func broadcast() { fatalError() }
}
