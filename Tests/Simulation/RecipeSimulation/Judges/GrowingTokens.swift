import ConclaveCore

/// Among holds that exclude each other, fencing tokens grow from grant to grant.
///
/// Grants are ordered by when their clients learned of them, independently of any clock. Source: `Safety.md`, S2.
struct GrowingTokens: RecipeJudge {
    static let name = "S2: tokens grow from grant to grant"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family.isFenced {
            var highest = TokenHeights()
            for hold in run.holds(at: place) {
                let holding = hold.holding
                if let other = highest.overtaking(holding, orEqual: true) {
                    return "\(holding.node) was granted with token \(holding.token) after one with \(other)"
                }
                highest.note(holding)
            }
        }
        return nil
    }
}

/// The highest tokens so far for each resource that can be held.
struct TokenHeights {
    // These dictionaries are never iterated, so their order cannot affect the result.
    private var exclusive: [String: Zxid] = [:]
    private var any: [String: Zxid] = [:]

    /// Returns the token of a conflicting hold if it is higher than this hold's token or, with `orEqual`, the same.
    func overtaking(_ holding: Holding, orEqual: Bool) -> Zxid? {
        for resource in holding.resources {
            guard let highest = (holding.isShared ? exclusive : any)[resource] else { continue }
            if highest > holding.token || orEqual && highest == holding.token { return highest }
        }
        return nil
    }

    mutating func note(_ holding: Holding) {
        for resource in holding.resources {
            any[resource] = max(any[resource] ?? .zero, holding.token)
            if !holding.isShared { exclusive[resource] = max(exclusive[resource] ?? .zero, holding.token) }
        }
    }
}
