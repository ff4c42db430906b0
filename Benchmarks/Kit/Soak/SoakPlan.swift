/// What the soak's call with a given number does. Any long run of numbers has every combination equally often.
package struct SoakPlan: Hashable, Sendable {
    /// The timeout of a call, and the time after which its task is cancelled.
    package struct Limits: Hashable, Sendable {
        package let timeout: Duration?
        package let cancellation: Duration
    }

    /// A call that waits this long is cancelled, so that a call whose partner has given up cannot stall the soak.
    private static let patience = Duration.seconds(1)

    package let recipe: Int
    package let client: Int
    /// Whether the call makes a new handle of its recipe, instead of using the client's long-lived handle.
    package let usesNewHandle: Bool
    package let limits: Limits

    package init(call number: Int, recipes: Int, clients: Int) {
        // Each choice is one digit of the number in a mixed radix, which makes the choices independent.
        var rest = number
        func digit(below radix: Int) -> Int {
            defer { rest /= radix }
            return rest % radix
        }
        recipe = digit(below: recipes)
        client = digit(below: clients)
        let kind = digit(below: 8)
        usesNewHandle = digit(below: 4) == 0
        // The short times range from before the call's first request to after its last reply.
        let short = Duration.microseconds(50 << digit(below: 9))
        limits =
            switch kind {
            case 0: Limits(timeout: short, cancellation: Self.patience)
            case 1: Limits(timeout: nil, cancellation: short)
            case 2: Limits(timeout: nil, cancellation: Self.patience)
            default: Limits(timeout: .seconds(3_600), cancellation: Self.patience)
            }
    }
}
