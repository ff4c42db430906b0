import ConclaveCore

/// Manages the folders `conclave.damaged`, in which unusable files are kept for the operator.
struct DamagedFiles<D: Disk> {
    let directory: DataDirectory

    /// Deletes the files that an earlier healing set aside, so that only the most recent corrupt files are kept.
    func clearAside(_ volume: inout Volume<D>) throws(StorageError) {
        for folder in directory.folders.map(DataDirectory.aside) where try volume.exists(folder) {
            for name in try volume.list(folder) where FileName.isStoreFile(name) {
                try volume.remove(PathText.join(folder, name))
            }
            try volume.synchronizeDirectory(folder)
        }
    }

    /// Moves the selected files to `conclave.damaged`.
    ///
    /// - Parameter keepsEarlier: whether a file of the same name that is already there must not be overwritten.
    func moveAside(keepsEarlier: Bool = true, _ volume: inout Volume<D>, where isSelected: (String) -> Bool)
        throws(StorageError)
    {
        for folder in directory.folders {
            let aside = DataDirectory.aside(folder)
            try volume.createDurableDirectory(aside)
            for name in try volume.list(folder) where isSelected(name) {
                let target = keepsEarlier ? try volume.unusedPath(for: name, in: aside) : PathText.join(aside, name)
                try volume.rename(PathText.join(folder, name), to: target)
            }
            try volume.synchronizeDirectory(aside)
            try volume.synchronizeDirectory(folder)
        }
    }
}
