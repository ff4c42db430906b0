import TestLanes

/// A call has returned, but not what the arrangement makes right.
struct WrongResult: Error, CustomStringConvertible {
    let description: String
}

/// The error of a body that is made to throw.
struct BodyFailure: Error, CustomStringConvertible {
    var description: String { "the database is down" }
}

/// A play has not gone as expected.
struct Deviation: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

func check(_ isRight: Bool, file: String = #fileID, line: Int = #line) throws {
    if !isRight { throw WrongResult(description: "a wrong result at \(file):\(line)") }
}

func required<Value>(_ value: Value?, file: String = #fileID, line: Int = #line) throws -> Value {
    guard let value else { throw WrongResult(description: "nothing at \(file):\(line)") }
    return value
}

/// Iterates until an element is the wanted one.
func follow<Elements: AsyncSequence>(_ elements: Elements, until isWanted: (Elements.Element) -> Bool) async throws {
    for try await element in elements where isWanted(element) { return }
    try Task.checkCancellation()
    throw WrongResult(description: "the sequence has ended")
}

/// Waits for far longer than a loaded machine needs, and for far less than any timeout of a play.
func eventually(file: String = #fileID, line: Int = #line, _ condition: () async throws -> Bool) async throws {
    guard try await comesTrue(condition) else { throw Deviation("waited in vain at \(file):\(line)") }
}
