import Hummingbird
import Recipes

/// What the routes need from the settings of any version.
nonisolated protocol BankSettings: ResponseCodable, Sendable {
    init()
    var limit: Int { get set }
}

nonisolated struct FirstSettings: BankSettings {
    struct Fees: Codable { var withdrawal = 1 }

    var limit = 100
    var fees = Fees()
}

/// The settings of the next release, which adds a field and a nested field.
nonisolated struct SecondSettings: BankSettings {
    struct Fees: Codable {
        var withdrawal = 1
        var transfer = 2
    }

    var limit = 100
    var fees = Fees()
    var reserve: UInt64 = 10
}

/// `Bank SERVERS VERSION` runs version 1 or 2 of the service, so that one program can play both sides of a deploy.
@main enum Versions {
    static func main() async throws {
        let arguments = CommandLine.arguments
        switch arguments.dropFirst(2) {
        case ["1"]: try await Bank<FirstSettings>.run(servers: arguments[1])
        case ["2"]: try await Bank<SecondSettings>.run(servers: arguments[1])
        default: print("usage: Bank SERVERS 1|2")
        }
    }
}
