import java.util.List;
import org.apache.hadoop.ha.ActiveStandbyElector;
import org.apache.zookeeper.ZooDefs;

/** Takes part in an election by Hadoop's elector and prints what it is told. Arguments: servers, name. Input makes it resign. */
public class HadoopCandidate implements ActiveStandbyElector.ActiveStandbyElectorCallback {
    public static void main(String[] arguments) throws Exception {
        var elector = new ActiveStandbyElector(
            arguments[0], 10_000, "/hadoop-ha/shop", ZooDefs.Ids.OPEN_ACL_UNSAFE, List.of(), new HadoopCandidate(), 3, null);
        elector.ensureParentZNode();
        elector.joinElection(arguments[1].getBytes());
        while (System.in.read() >= 0) elector.quitElection(false);
    }

    public void becomeActive() { System.out.println("told: active"); }

    public void becomeStandby() { System.out.println("told: standby"); }

    public void enterNeutralMode() { System.out.println("told: neutral"); }

    public void fenceOldActive(byte[] name) { System.out.println("told: fence " + new String(name)); }

    public void notifyFatalError(String reason) {
        System.out.println(reason);
        System.exit(1);
    }
}
