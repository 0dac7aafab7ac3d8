import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

/** The work of recipe-load.ts, with Curator: `CuratorLoad RECIPE SERVER PATH COUNT`. */
public class CuratorLoad {
  interface Step {
    void run() throws Exception;
  }

  static int count;

  static void repeat(Step step) throws Exception {
    for (int i = 0; i < count; i++) step.run();
  }

  static void holding(InterProcessLock lock) throws Exception {
    repeat(() -> {
      lock.acquire();
      lock.release();
    });
  }

  public static void main(String[] args) throws Exception {
    String path = args[2];
    count = Integer.parseInt(args[3]);
    RetryNTimes retry = new RetryNTimes(5, 100);
    CuratorFramework zk = CuratorFrameworkFactory.builder()
        .connectString(args[1]).ensembleTracker(false).retryPolicy(retry).build();
    zk.start();
    switch (args[0]) {
      case "Cache" -> {
        CountDownLatch loaded = new CountDownLatch(1);
        CuratorCache cache = CuratorCache.build(zk, path);
        cache.listenable().addListener(
            CuratorCacheListener.builder().forInitialized(loaded::countDown).build());
        cache.start();
        loaded.await();
        cache.close();
      }
      case "Lock" -> holding(new InterProcessMutex(zk, path));
      case "ReadWriteLock" -> holding(new InterProcessReadWriteLock(zk, path).readLock());
      case "Semaphore" -> {
        InterProcessSemaphoreV2 semaphore = new InterProcessSemaphoreV2(zk, path, 3);
        repeat(() -> semaphore.acquire().close());
      }
      case "Counter" -> {
        DistributedAtomicLong counter = new DistributedAtomicLong(zk, path, retry);
        repeat(counter::increment);
      }
      case "Election" -> repeat(() -> {
        try (LeaderLatch latch = new LeaderLatch(zk, path, "me")) {
          latch.start();
          latch.await();
        }
      });
      case "Barrier" -> {
        DistributedBarrier barrier = new DistributedBarrier(zk, path);
        repeat(() -> {
          barrier.setBarrier();
          barrier.removeBarrier();
          barrier.waitOnBarrier();
        });
      }
      case "DoubleBarrier" -> repeat(() -> {
        DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(zk, path, 1);
        barrier.enter();
        barrier.leave();
      });
      case "Queue" -> {
        SimpleDistributedQueue queue = new SimpleDistributedQueue(zk, path);
        repeat(() -> queue.offer("job".getBytes()));
        repeat(queue::take);
      }
      case "Ephemeral" -> repeat(() -> {
        try (PersistentNode node =
            new PersistentNode(zk, CreateMode.EPHEMERAL, false, path, "me".getBytes())) {
          node.start();
          node.waitForInitialCreate(60, TimeUnit.SECONDS);
        }
      });
      case "Group" -> repeat(() -> {
        try (GroupMember member = new GroupMember(zk, path, "me")) {
          member.start();
          while (zk.checkExists().forPath(path + "/me") == null) Thread.sleep(1);
          member.getCurrentMembers();
        }
      });
      default -> throw new IllegalArgumentException(args[0]);
    }
    zk.close();
  }
}
