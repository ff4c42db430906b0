import ConclaveCore
import Recipes

/// A client that follows a group is told only of real members, and in the end of exactly the current members.
///
/// A client that has finished reads the newest state once more. The last list that it received must match the group at
/// that point or later. Source: documentation of `Group`.
struct Followers: RecipeJudge {
    static let name = "group: followers are told of those who are there"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .group {
            let lives = run.history.lives(below: place.path)
            for (journal, isAlive) in run.journals {
                let pictures = journal.pictures.filter { $0.path == place.path }
                for picture in pictures {
                    for member in picture.members {
                        let node = place.path + "/" + member.name
                        guard let life = run.history.life(of: node, created: member.incarnation),
                            life.owner == member.session, life.created <= picture.seenAt
                        else { return "\(node), made at \(member.incarnation), was told and was never a member" }
                    }
                }
                guard isAlive, let look = journal.finalSyncZxid else { continue }
                guard let last = pictures.last(where: { $0.session == journal.follower }) else {
                    return "client \(journal.process) follows \(place.path) and was told nothing"
                }
                if let finding = compare(last, with: lives, from: look) { return finding }
            }
        }
        return nil
    }

    /// Checks that the group had exactly these members at `look` or at some later zxid.
    private static func compare(
        _ picture: RecipeJournal.GroupView, with lives: [RecipeHistory.NodeLifetime], from look: Zxid
    ) -> String? {
        let told = picture.members.map(\.incarnation).sorted()
        let changes = lives.flatMap { [$0.created, $0.deleted].compactMap(\.self) }.filter { $0 > look }
        for moment in [look] + changes.sorted() {
            if lives.filter({ $0.isThere(at: moment) }).map(\.created).sorted() == told { return nil }
        }
        let names = picture.members.map(\.name).joined(separator: ", ")
        return "[\(names)] was told last, and the group never looked so from \(look) on"
    }
}
