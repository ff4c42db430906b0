import Recipes

// What the functions in `Names` share. They use every public name of a release: with all arguments, in the types that it
// asked for; with literals; and without what has defaults. They are compiled and never run. All are marked as deprecated,
// so that names that are deprecated by now give no warnings there.

/// Stands for a value of the type that the release asked for or gave.
func value<T>() -> T { fatalError("This function is compiled, not run.") }
/// Stands for work that may fail.
func attempt<T>() throws -> T { value() }
/// Stands for work that takes its time and may fail.
func later<T>() async throws -> T { value() }

/// What a program keeps as configuration.
struct Settings: Codable, Hashable, ConfigurationValue { var rate = 1 }
/// What a program puts into queues.
struct Job: Codable, Hashable, QueueItem { var order = 1 }
/// What a program says of its services.
typealias Labels = [String: String]

/// A configuration that writes its bytes itself.
struct RawSettings: ConfigurationValue {
    var bytes: [UInt8]
    init(configurationBytes bytes: [UInt8]) throws { self.bytes = bytes }
    func configurationBytes() throws -> [UInt8] { bytes }
}
/// An item that writes its bytes itself.
struct RawJob: QueueItem {
    var bytes: [UInt8]
    init(queueBytes bytes: [UInt8]) throws { self.bytes = bytes }
    func queueBytes() throws -> [UInt8] { bytes }
}
