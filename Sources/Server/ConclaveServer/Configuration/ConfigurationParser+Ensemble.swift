import ConclaveConsensus
import ConclaveCore

/// Parses and validates the keys for ensembles.
extension ConfigurationParser {
    mutating func makeEnsemble(_ list: ServerList) throws(ZooKeeperError) {
        var list = list
        var listReader = dynamicList?.reader ?? reader
        let ensemble = try list.configuration(listReader)
        var settings = EnsembleSettings(configuration: ensemble)
        settings.standaloneEnabled = standaloneEnabled
        for setting in postponed {
            guard let effect = setting.key.ensemble else {
                preconditionFailure("\(setting.name) was postponed for nothing")
            }
            if let special = try reader.apply(effect, of: setting, to: &settings) {
                try apply(special, setting, to: &settings)
            }
        }
        try check(settings, list, listReader)
        if settings.localSessionsUpgradingEnabled, !settings.localSessionsEnabled {
            let key = "localSessionsUpgradingEnabled"
            reader.warn(origin(of: key), "\(key)=true has no effect without localSessionsEnabled=true")
        }
        if dynamicList == nil {
            list.warn(ensemble, &reader)
        } else {
            list.warn(ensemble, &listReader)
            dynamicList = (list, listReader)
        }
        // A proposal that is not newer than the active configuration was left behind by a crash, so ignore it.
        if let pending, pending.version > ensemble.version { settings.pending = pending }
        settings.isChosen = (isSet("clientPort"), isSet("clientPortAddress"))
        for key in ["clientPort", "clientPortAddress", "peerType"] where isSet(key) {
            settings.places[key] = reader.place(origin(of: key))
        }
        for server in list.servers {
            settings.places["server.\(server.member.id)"] = listReader.place(server.entry.origin)
        }
        configuration.ensemble = settings
    }

    private mutating func apply(
        _ special: EnsembleSettings.Special, _ setting: Setting, to settings: inout EnsembleSettings
    ) throws(ZooKeeperError) {
        switch special {
        case .peerType:
            guard let role = EnsembleMember.Role(rawValue: setting.value.lowercased()) else {
                throw reader.bad(setting.entry, "must be participant or observer")
            }
            settings.expectedRole = role
        case .refuseUnlisted: settings.security.refusesUnlisted = try reader.flag(setting)
        case .committedLogCount:
            if let count = try reader.raised(setting, to: 500, unit: "transactions") {
                settings.consensus.commitLogCount = count
            }
        case .snapshotSizeFactor:
            guard let factor = Double(setting.value), factor.isFinite, factor <= 1 else {
                return reader.warnOfDefault(setting, "must be a number up to 1")
            }
            settings.consensus.snapshotSizeFactor = factor
        }
    }

    private func check(
        _ settings: EnsembleSettings, _ list: ServerList, _ listReader: ValueReader
    ) throws(ZooKeeperError) {
        guard settings.initLimitTicks > 0 else {
            throw missing("initLimit", "the ticks allowed for connecting to the leader and catching up, for example 10")
        }
        guard settings.syncLimitTicks > 0 else {
            throw missing("syncLimit", "the ticks after which a silent server counts as dead, for example 5")
        }
        guard settings.consensus.electionMinimumMilliseconds <= settings.consensus.electionMaximumMilliseconds else {
            let keys = ["fastleader.minNotificationInterval", "fastleader.maxNotificationInterval"]
            let text = "fastleader.minNotificationInterval must not exceed fastleader.maxNotificationInterval"
            throw reader.error(at: keys.compactMap(origin(of:)).max(), text)
        }
        guard !settings.multipleAddressesEnabled else { return }
        if let server = list.servers.first(where: { $0.member.addresses.count > 1 }) {
            throw listReader.bad(server.entry, "several addresses need multiAddress.enabled=true")
        }
    }
}
