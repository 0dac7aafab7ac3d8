import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.ensemble.fixed.FixedEnsembleProvider;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryOneTime;

/** Executes the commands of its standard input with Curator: CuratorPeer HOST:PORT. */
public final class CuratorPeer {
  public static void main(String[] args) throws Exception {
    // Curator stores the servers for its next connection there, as it does with newClient.
    FixedEnsembleProvider servers = new FixedEnsembleProvider(args[0]);
    CuratorFramework client =
        CuratorFrameworkFactory.builder()
            .ensembleProvider(servers)
            .sessionTimeoutMs(10_000)
            .connectionTimeoutMs(10_000)
            .retryPolicy(new RetryOneTime(100))
            .build();
    client.start();
    InterProcessMutex mutex = new InterProcessMutex(client, "/shared/lock");
    InterProcessReadWriteLock shared = new InterProcessReadWriteLock(client, "/shared/rw");
    InterProcessSemaphoreV2 semaphore = new InterProcessSemaphoreV2(client, "/shared/semaphore", 2);
    Lease lease = null;
    LeaderLatch latch = new LeaderLatch(client, "/shared/election", "java");
    GroupMember member = new GroupMember(client, "/shared/group", "java", "x".getBytes());
    SimpleDistributedQueue queue = new SimpleDistributedQueue(client, "/shared/queue");
    DistributedBarrier barrier = new DistributedBarrier(client, "/shared/barrier");
    DistributedDoubleBarrier both = new DistributedDoubleBarrier(client, "/shared/double", 2);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String result = "";
      switch (line) {
        case "lock" -> mutex.acquire();
        case "unlock" -> mutex.release();
        case "read" -> shared.readLock().acquire();
        case "unread" -> shared.readLock().release();
        case "write" -> shared.writeLock().acquire();
        case "unwrite" -> shared.writeLock().release();
        case "lease" -> lease = semaphore.acquire();
        case "unlease" -> lease.close();
        case "lead" -> {
          latch.start();
          latch.await();
        }
        case "resign" -> latch.close();
        case "join" -> {
          member.start();
          while (member.getCurrentMembers().size() < 2) {
            Thread.sleep(10);
          }
          result = " " + member.getCurrentMembers().keySet();
        }
        case "add" -> {
          var value = new DistributedAtomicLong(client, "/shared/counter", new RetryOneTime(100));
          result = " " + value.add(5L).postValue();
        }
        case "offer" -> queue.offer("from java".getBytes());
        case "take" -> result = " " + new String(queue.take());
        case "set" -> barrier.setBarrier();
        case "lift" -> barrier.removeBarrier();
        case "enter" -> both.enter();
        case "leave" -> both.leave();
        case "servers" -> {
          // Callbacks run in order, so Curator has seen the configuration before this one.
          var seen = new CountDownLatch(1);
          client.getConfig().inBackground((_client, _event) -> seen.countDown()).forEnsemble();
          seen.await();
          result = " " + servers.getConnectionString();
        }
        default -> throw new IllegalArgumentException(line);
      }
      System.out.println("did " + line + result);
    }
    client.close();
  }
}
