import ConclaveCore
import RecipeLayouts

/// The search criteria for the console's list of recipes.
struct RecipeFilter {
    var kind: String?
    /// The search text. With a leading slash it matches a prefix of the path. Otherwise it matches any part of the
    /// path, ignoring the case of ASCII letters.
    var text: [UInt8] = []

    var isEmpty: Bool { kind == nil && text.isEmpty }

    func admits(_ recipe: Recipe) -> Bool {
        guard kind == nil || kind == recipe.kind.rawValue else { return false }
        if text.isEmpty { return true }
        let slash = UInt8(ascii: "/")
        if text.first == slash { return (recipe.folder.utf8 + [slash]).starts(with: text) }
        let lower = { (byte: UInt8) in byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte }
        return recipe.path.utf8.map(lower).firstRange(of: text.map(lower)) != nil
    }
}
