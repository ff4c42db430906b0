import Foundation

private let isFull = ProcessInfo.processInfo.environment["CONCLAVE_TEST_EFFORT"]?.lowercased() == "full"

/// Chooses how many seeds or cases a test tries. `swift test` takes a sample, and the deep stage `full-tests` sets
/// `CONCLAVE_TEST_EFFORT=full` to try all of them.
package func effort<Amount>(_ usual: Amount, full: Amount) -> Amount { isFull ? full : usual }

/// Returns one of the cases, a different one in each turn. With full effort, it returns all of them.
package func sample<Case>(of cases: [Case], turn: Int) -> [Case] { effort([cases[turn % cases.count]], full: cases) }
