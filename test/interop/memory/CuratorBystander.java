import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

/** See bystanders.ts. */
public class CuratorBystander {
  public static void main(String[] hosts) throws Exception {
    for (String host : hosts) new Thread(() -> work(host)).start();
    System.in.read();
    Runtime.getRuntime().halt(0);
  }

  static void work(String host) {
    CuratorFramework client =
        CuratorFrameworkFactory.newClient(host, 30_000, 30_000, new RetryNTimes(0, 0));
    client.getConnectionStateListenable().addListener((same, state) -> {
      if (state != ConnectionState.CONNECTED) System.out.println(host + " error " + state);
    });
    client.start();
    String top = "/curator/" + host;
    try (CuratorCache cache = CuratorCache.build(client, top)) {
      cache.start();
      for (int round = 0; ; round++) {
        InterProcessMutex lock = new InterProcessMutex(client, top + "/locks/" + round % 50);
        lock.acquire();
        try (LeaderLatch latch = new LeaderLatch(client, top + "/leader")) {
          latch.start();
          if (!latch.await(60, TimeUnit.SECONDS)) throw new Exception("no leader");
        }
        String path = top + "/brokers/" + round;
        client.create().creatingParentsIfNeeded().withMode(CreateMode.EPHEMERAL)
            .forPath(path, new byte[500]);
        until(() -> cache.get(path).isPresent());
        client.delete().forPath(path);
        lock.release();
        System.out.println(host + " round");
        Thread.sleep(200);
      }
    } catch (Exception error) {
      System.out.println(host + " error " + error);
    }
  }

  static void until(Callable<Boolean> isSo) throws Exception {
    for (int i = 0; !isSo.call(); i++) {
      if (i == 3000) throw new Exception("the cache is stale");
      Thread.sleep(20);
    }
  }
}
