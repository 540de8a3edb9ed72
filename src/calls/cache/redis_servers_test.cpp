// A server that names others, as in a Redis Cluster. Real clusters: tests/api/cache_redis_refusals_test.py.
#include "cache/redis_servers.hpp"

#include <array>
#include <atomic>
#include <thread>

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <hiredis/hiredis.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net/loop/blocking_pool.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

/// Responds on 127.0.0.1 to PING, and to GET with the error "MOVED 1 127.0.1.N:PORT", where nobody listens.
class NamingServer {
 public:
  NamingServer() {
    sockaddr_in at{
        .sin_family = AF_INET, .sin_port = 0, .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
    socklen_t size = sizeof at;
    if (::bind(listener_, reinterpret_cast<sockaddr*>(&at), size) != 0 || ::listen(listener_, 1) != 0 ||
        ::getsockname(listener_, reinterpret_cast<sockaddr*>(&at), &size) != 0)
      throw std::runtime_error("no port");
    port = ntohs(at.sin_port);
    thread_ = std::thread([this] { serve(); });
  }
  NamingServer(const NamingServer&) = delete;
  NamingServer& operator=(const NamingServer&) = delete;
  ~NamingServer() {
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    ::close(listener_);
  }

  std::uint16_t port = 0;
  std::atomic<int> named{0};  // N; 0: it has the keys itself

 private:
  void serve() {
    const int client = ::accept(listener_, nullptr, nullptr);
    std::string unread;
    std::array<char, 4096> bytes{};
    for (ssize_t count = 0; (count = ::recv(client, bytes.data(), bytes.size(), 0)) > 0;) {
      unread.append(bytes.data(), static_cast<std::size_t>(count));
      std::string replies;
      for (auto at = unread.find('*', 1); !unread.empty(); at = unread.find('*', 1)) {
        if (at == unread.npos && !unread.ends_with("\r\n")) break;
        replies += unread.contains("PING") && unread.find("PING") < at ? "+PONG\r\n" : reply_to_get();
        unread.erase(0, at);
      }
      (void)::send(client, replies.data(), replies.size(), MSG_NOSIGNAL);
    }
    ::close(client);
  }
  [[nodiscard]] std::string reply_to_get() const {
    if (named == 0) return "$-1\r\n";
    return "-MOVED 1 127.0.1." + std::to_string(named) + ':' + std::to_string(port) + "\r\n";
  }

  const int listener_ = ::socket(AF_INET, SOCK_STREAM, 0);
  std::thread thread_;
};

class RedisServersTest : public testing::Test {
 protected:
  RedisServersTest() {
    address_.host = "127.0.0.1";
    address_.port = server.port;
    address_.timeout = std::chrono::seconds(10);
  }

  /// Runs the loop until there is a reply, or none can come: "" for that.
  std::string get(RedisServers& servers, const std::shared_ptr<RedisRoute>& route) {
    std::optional<std::string> text;
    servers.send({redis_command({"GET", route->key}),
                  [&](const redisReply* reply) {
                    text = reply == nullptr ? "" : reply->type == REDIS_REPLY_NIL ? "nil" : reply->str;
                    loop.stop();
                  },
                  route});
    if (!text) loop.run();
    return *text;
  }

  NamingServer server;
  const SystemClock clock;
  CaptureLog log;
  BlockingPool pool{1};
  Loop loop{clock, &pool};
  RedisAddress address_;
};

TEST_F(RedisServersTest, servers_that_have_changed_their_address_are_forgotten) {
  RedisServers servers(loop, address_, 65'536, log);
  const auto busy = std::make_shared<RedisRoute>("p2p:{busy}"),
             idle = std::make_shared<RedisRoute>("p2p:{idle}");
  server.named = 250;
  EXPECT_EQ(get(servers, idle), "");
  std::size_t most = 0;
  for (int round = 0; round < 500; ++round) {
    server.named = 1 + round % 240;
    EXPECT_EQ(get(servers, busy), "") << "nobody listens there";
    servers.check_others();
    most = std::max(most, servers.size());
  }
  EXPECT_LE(most, 6U);
  server.named = 0;
  for (int round = 0; round < 3; ++round) {
    EXPECT_EQ(get(servers, busy), "nil");
    servers.check_others();
  }
  EXPECT_EQ(servers.size(), 1U);
  EXPECT_FALSE(servers.failure()) << servers.failure()->text();
}

TEST_F(RedisServersTest, commands_that_wait_for_a_slow_server_have_a_limit) {
  RedisServers servers(loop, address_, 65'536, log);
  int refused = 0;
  for (int count = 0; count < 200; ++count)
    servers.send({std::string(1'048'576, 'x'), [&](const redisReply*) { ++refused; }});
  EXPECT_EQ(refused, 200 - 64);
}

}  // namespace
}  // namespace p2p
