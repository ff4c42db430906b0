import Recipes

/// The database of ``BillingService``, with the checks that its author would write.
actor TestLedger {
    struct Charge: Codable, Hashable, QueueItem {
        let customer: Int
        let period: Int
    }

    static let customers = 1...3
    static let masterRow = 0

    /// Turning this off ends even a master that ignores its cancellation.
    private(set) var isOpen = true
    private(set) var booked: [Charge] = []
    private var tokens: [Int: FencingToken] = [:]
    private var values: [Int: Int] = [:]
    private var refusalsOfMasters: [FencingToken: Int] = [:]
    private let pause: @Sendable () async throws -> Void

    /// - Parameter pause: is called before and after each statement.
    init(pause: @escaping @Sendable () async throws -> Void) { self.pause = pause }

    /// What is wrong with the books, or `nil`.
    var fault: String? {
        if refusalsOfMasters.values.contains(where: { $0 > 3 }) { return "a deposed master goes on working" }
        if Set(booked).count < booked.count { return "a period is charged twice" }
        let isBalanced = Self.customers.allSatisfy { row in booked.count { $0.customer == row } == values[row] ?? 0 }
        return isBalanced ? nil : "a balance is wrong"
    }

    func shutDown() { isOpen = false }

    func record(_ token: FencingToken, in row: Int) async throws -> Bool {
        try await statement {
            tokens[row] = max(tokens[row] ?? token, token)
            if row == Self.masterRow, tokens[row] != token { refusalsOfMasters[token, default: 0] += 1 }
            return tokens[row] == token
        }
    }

    func value(of row: Int) async throws -> Int { try await statement { values[row] ?? 0 } }

    func isBooked(_ charge: Charge) async throws -> Bool { try await statement { booked.contains(charge) } }

    /// - Parameter token: makes the write conditional, unless it is `nil`.
    func book(_ charge: Charge, balance: Int, token: FencingToken?) async throws -> Bool {
        try await statement {
            guard token == nil || token == tokens[charge.customer] else { return false }
            values[charge.customer] = balance
            booked.append(charge)
            return true
        }
    }

    func close(_ period: Int, token: FencingToken) async throws -> Bool {
        try await statement {
            guard token == tokens[Self.masterRow] else { return false }
            values[Self.masterRow] = period
            return true
        }
    }

    private func statement<Result>(_ effect: () -> Result) async throws -> Result {
        try await pause()
        let result = effect()
        try await pause()
        return result
    }
}
