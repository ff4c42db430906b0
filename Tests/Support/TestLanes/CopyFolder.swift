import Foundation

/// Copies a folder's files and subfolders to a new folder that belongs to the current user.
///
/// `FileManager.copyItem` also copies the owner of each folder, so it fails if the checkout belongs to another user.
package func copyFolder(_ source: String, to target: String) throws {
    try FileManager.default.createDirectory(atPath: target, withIntermediateDirectories: false)
    for name in try FileManager.default.contentsOfDirectory(atPath: source) {
        let (old, new) = (source + "/" + name, target + "/" + name)
        if let contents = FileManager.default.contents(atPath: old) {
            try contents.write(to: URL(filePath: new))
        } else {
            try copyFolder(old, to: new)
        }
    }
}
