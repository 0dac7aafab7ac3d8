import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.AsyncCallback.StatCallback;
import org.apache.zookeeper.Watcher.Event.EventType;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.StaticHostProvider;

/** Sessions of the Java client with Curator. ../program.ts describes the lines. */
public class CuratorClient {
  public static void main(String[] args) throws Exception {
    Map<String, CuratorFramework> sessions = new HashMap<>();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      String name = words[0];
      if (words[1].equals("open")) {
        sessions.put(name, open(name, Integer.parseInt(words[2]), words[3]));
        continue;
      }
      CuratorFramework curator = sessions.get(name);
      String answer = "answer " + words[2] + " ";
      new Thread(() -> {
        try {
          execute(curator, name, words[1], words[3], answer);
        } catch (Exception error) {
          say(name, answer + -1);
        }
      }).start();
    }
    System.exit(0);
  }

  static void say(String name, String what) {
    System.out.println(System.nanoTime() + " " + name + " " + what);
  }

  static CuratorFramework open(String name, int timeoutMs, String hosts) {
    CuratorFramework curator = CuratorFrameworkFactory.builder()
        .connectString(hosts)
        .sessionTimeoutMs(timeoutMs)
        .connectionTimeoutMs(timeoutMs)
        .retryPolicy(new RetryForever(500))
        // The ensemble's configuration has other addresses than this session uses.
        .ensembleTracker(false)
        .zookeeperFactory((text, timeout, watcher, readOnly) ->
            new ZooKeeper(text, timeout, watcher, readOnly, inOrder(hosts)))
        .build();
    curator.getConnectionStateListenable().addListener((client, state) -> say(name, switch (state) {
      case SUSPENDED -> "disconnected";
      case LOST -> "expired";
      default -> "connected";
    }));
    curator.start();
    return curator;
  }

  /** The client's own provider, with a seed whose shuffle keeps the order. */
  static StaticHostProvider inOrder(String hosts) {
    List<InetSocketAddress> wanted = new ConnectStringParser(hosts).getServerAddresses();
    for (long seed = 0; ; seed++) {
      StaticHostProvider provider = new StaticHostProvider(wanted, seed);
      var order = IntStream.range(0, wanted.size()).mapToObj(provider::getServerAtIndex);
      if (order.toList().equals(wanted)) return provider;
    }
  }

  static void execute(CuratorFramework curator, String name, String verb, String path, String answer)
      throws Exception {
    // Without Curator's retries, so that a write happens at most once.
    ZooKeeper zk = curator.getZookeeperClient().getZooKeeper();
    StatCallback done = (rc, at, context, stat) ->
        say(name, answer + (rc == 0 ? stat.getVersion() : -1));
    switch (verb) {
      case "read" -> zk.exists(path, false, done, null);
      case "write" -> zk.setData(path, new byte[0], -1, done, null);
      case "sync" -> zk.sync(path, (rc, at, context) -> say(name, answer + rc), null);
      case "watch" -> zk.exists(path, event -> {
        if (event.getType() == EventType.NodeDataChanged) say(name, "notified");
      }, done, null);
      case "lock" -> {
        new InterProcessMutex(curator, path).acquire();
        say(name, answer + 0);
      }
      case "close" -> curator.close();
      default -> throw new IllegalArgumentException(verb);
    }
  }
}
