import java.util.Collection;
import org.apache.helix.*;
import org.apache.helix.examples.OnlineOfflineStateModelFactory;
import org.apache.helix.manager.zk.ZKHelixAdmin;
import org.apache.helix.model.*;

/**
 * Helix is a library, so this class plays the roles that Pinot gives it. Each write is a resource,
 * and it is acknowledged when a controller has brought it online on a participant.
 */
public record Helix(HelixAdmin admin) implements Store {
  static final String CLUSTER = "PinotCluster";
  static final String MODEL = "OnlineOffline";
  static final String SERVER = "server_1";

  public static void main(String[] args) throws Exception {
    String servers = args[0];
    switch (args[1]) {
      case "setup" -> setUp(new ZKHelixAdmin(servers));
      case "user" -> new Helix(new ZKHelixAdmin(servers)).serve();
      case "participant" -> join(servers, SERVER, InstanceType.PARTICIPANT);
      default -> join(servers, args[1], InstanceType.CONTROLLER);
    }
    System.exit(0);
  }

  static void setUp(HelixAdmin admin) {
    admin.addCluster(CLUSTER);
    admin.addStateModelDef(CLUSTER, MODEL, OnlineOfflineSMD.build());
    admin.addInstance(CLUSTER, new InstanceConfig(SERVER));
  }

  static void join(String servers, String name, InstanceType type) throws Exception {
    var manager = HelixManagerFactory.getZKHelixManager(CLUSTER, name, type, servers);
    if (type == InstanceType.PARTICIPANT) {
      var models = new OnlineOfflineStateModelFactory(0);
      manager.getStateMachineEngine().registerStateModelFactory(MODEL, models);
    }
    manager.connect();
    Runtime.getRuntime().addShutdownHook(new Thread(manager::disconnect));
    System.out.println("Helix has connected");
    Thread.currentThread().join();
  }

  public void write(String name) throws Exception {
    admin.addResource(CLUSTER, name, 1, MODEL);
    admin.rebalance(CLUSTER, name, 1);
    for (int i = 0; !isOnline(name); i++) {
      if (i == 240) throw new IllegalStateException(name + " is not online");
      Thread.sleep(250);
    }
  }

  public Collection<String> list() {
    return admin.getResourcesInCluster(CLUSTER).stream().filter(this::isOnline).toList();
  }

  boolean isOnline(String name) {
    var view = admin.getResourceExternalView(CLUSTER, name);
    var states = view == null ? null : view.getStateMap(name + "_0");
    return states != null && "ONLINE".equals(states.get(SERVER));
  }
}
