import java.util.*;
import org.apache.helix.HelixAdmin;
import org.apache.helix.manager.zk.ZKHelixAdmin;
import org.apache.helix.model.IdealState;

/** Writes and reads the ideal state of a large table, compressed as Pinot asks for. */
public record IdealStates(HelixAdmin admin) implements Store {
  static final int SEGMENTS = 50_000;

  public static void main(String[] args) throws Exception {
    var admin = new ZKHelixAdmin(args[0]);
    Helix.setUp(admin);
    new IdealStates(admin).serve();
  }

  public void write(String table) {
    var state = new IdealState(table);
    state.setStateModelDefRef(Helix.MODEL);
    state.setRebalanceMode(IdealState.RebalanceMode.CUSTOMIZED);
    state.setNumPartitions(SEGMENTS);
    state.setReplicas("1");
    state.getRecord().setBooleanField("enableCompression", true);
    for (int i = 1; i < SEGMENTS; i++) {
      // Random names keep the state large after compression.
      String segment = table + "_" + UUID.randomUUID() + "_" + UUID.randomUUID();
      state.setPartitionState(segment, Helix.SERVER, "ONLINE");
    }
    state.setPartitionState(table + "_stuck", "retired_server", "ONLINE");
    admin.addResource(Helix.CLUSTER, table, state);
  }

  /** For each table and server, the number of segments, as in "flights/server_1=3". */
  public Collection<String> list() {
    var counts = new TreeMap<String, Integer>();
    for (String table : admin.getResourcesInCluster(Helix.CLUSTER)) {
      var state = admin.getResourceIdealState(Helix.CLUSTER, table);
      for (var servers : state.getRecord().getMapFields().values()) {
        for (String server : servers.keySet()) counts.merge(table + "/" + server, 1, Integer::sum);
      }
    }
    return counts.entrySet().stream().map(Object::toString).toList();
  }
}
