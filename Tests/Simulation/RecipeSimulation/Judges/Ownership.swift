/// A client is granted a hold only on a node of its own session, and that node existed in the state that the client
/// saw.
///
/// Source: `Safety.md`, S6; CURATOR-498 and 696 show what happens without this guarantee.
struct Ownership: RecipeJudge {
    static let name = "S6: the holder owns its node"

    static func check(_ run: RecipeRun) -> String? {
        for hold in run.holds {
            let holding = hold.holding
            for node in holding.nodes {
                guard let life = run.history.life(of: node, created: holding.token) else {
                    return "\(node) with token \(holding.token) was never made"
                }
                guard life.owner == hold.session else {
                    return "session \(hold.session) held by \(node), which is of session \(life.owner)"
                }
                guard life.isThere(at: hold.seenAt) else {
                    return "\(node) held at \(hold.seenAt), where it is not"
                }
            }
        }
        return nil
    }
}
