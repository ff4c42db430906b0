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

    /// Moves the files of the store to `conclave.damaged`, where they replace those of the same names.
    func moveAside(_ volume: inout Volume<D>) throws(StorageError) {
        for folder in directory.folders {
            let aside = DataDirectory.aside(folder)
            try volume.createDurableDirectory(aside)
            for name in try volume.list(folder) where FileName.isStoreFile(name) {
                try volume.rename(PathText.join(folder, name), to: PathText.join(aside, name))
            }
            try volume.synchronizeDirectory(aside)
            try volume.synchronizeDirectory(folder)
        }
    }
}
