import Glibc

private let parser = getenv("PARSER").flatMap { FuzzedParser(rawValue: String(cString: $0)) }

/// What libFuzzer calls with each input.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafePointer<UInt8>?, _ count: Int) -> Int32 {
    guard let parser else { fatalError("PARSER must be one of \(FuzzedParser.allCases.map(\.rawValue))") }
    if let broken = parser.check(Array(UnsafeBufferPointer(start: start, count: count))) { fatalError(broken) }
    return 0
}
