// HttpServer on a Unix socket.
#include <filesystem>
#include <optional>

#include <sys/stat.h>
#include <sys/wait.h>

#include "net/http_server/http_harness_test.hpp"
#include "net/sockets/unix_socket.hpp"
#include "net/tls/tls_kit_test.hpp"
#include "testing/capture_log.hpp"

namespace p2p::test {
namespace {

namespace fs = std::filesystem;

constexpr uid_t nobody = 65534;

class HttpUnixSocketTest : public testing::Test, protected HttpHarness {
 protected:
  explicit HttpUnixSocketTest(HttpLimits limits = {}) : HttpHarness(limits) {
    fs::create_directory(folder);
    handler.on = [](const HttpRequest& request, HttpExchange& exchange) {
      exchange.respond({.body = "from " + request.client_name().text()});
    };
  }
  ~HttpUnixSocketTest() override { fs::remove_all(folder); }

  void listen() {
    const auto listens = server.listen_unix(path);
    ASSERT_TRUE(listens) << listens.error().message();
  }
  TestClient connect() {
    auto socket = connect_unix(path);
    EXPECT_TRUE(socket) << socket.error().message();
    return TestClient(*this, socket ? *std::move(socket) : UniqueFd());
  }
  [[nodiscard]] bool exists() const { return fs::symlink_status(path).type() != fs::file_type::not_found; }

  const fs::path folder = testing::TempDir() + "http-unix-" + std::to_string(::getpid());
  std::string path = folder / "api.sock";
  const std::string own_name = "unix:uid=" + std::to_string(::geteuid());
};

TEST_F(HttpUnixSocketTest, serves_requests_and_knows_the_client_s_process) {
  listen();
  handler.on = [&](const HttpRequest& request, HttpExchange& exchange) {
    ASSERT_NE(request.local_peer, nullptr);
    EXPECT_EQ(request.local_peer->uid, ::geteuid());
    EXPECT_EQ(request.local_peer->pid, ::getpid());
    ASSERT_NE(request.client, nullptr);
    ASSERT_NE(request.server, nullptr);
    exchange.respond({.body = "from " + request.client_name().text()});
  };
  connect().get("/").read_to("from " + own_name);
}

TEST_F(HttpUnixSocketTest, needs_no_tls_when_the_server_requires_it) {
  const TestCa ca;
  const TlsCertificate own = ca.issue("DNS:node");
  server.require_tls(
      TlsServer::make({.internal_name = "node", .internal_certificate = own, .client_ca = ca.certificate()})
          .value());
  listen();
  connect().get("/").read_to("from " + own_name);
  TestClient(*this).get("/").read_to("tls_required");
}

TEST_F(HttpUnixSocketTest, over_tcp_there_is_no_such_process) {
  listen();
  handler.on = [](const HttpRequest& request, HttpExchange& exchange) {
    EXPECT_EQ(request.local_peer, nullptr);
    exchange.respond({.body = "from " + request.client_name().text()});
  };
  TestClient client(*this);
  client.get("/").read_to("from " + client.local().text());
}

TEST_F(HttpUnixSocketTest, streams) {
  listen();
  HttpExchange* stream = nullptr;
  handler.on = [&](const HttpRequest&, HttpExchange& exchange) {
    exchange.begin({.body = "one"});
    stream = &exchange;
  };
  TestClient client = connect();
  client.get("/").read_to("one");
  stream->send("two");
  client.read_to("two");
  stream->end();
  client.read_to("0\r\n\r\n");
}

TEST_F(HttpUnixSocketTest, only_its_user_can_open_the_file) {
  const mode_t before = ::umask(0);
  listen();
  ::umask(before);
  struct stat facts{};
  ASSERT_EQ(::stat(path.c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 07777, 0600U);
}

/// Whether the server, not the file's mode, closes the connection of another user. Runs in a child process.
bool is_disconnected(const std::string& path) {
  if (::setresuid(nobody, nobody, nobody) != 0) return false;
  const auto socket = connect_unix(path);
  char byte = 0;
  return socket && ::recv(socket->get(), &byte, 1, 0) == 0;
}

TEST_F(HttpUnixSocketTest, another_user_is_disconnected_even_if_the_file_is_open_to_all) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can become another user";
  CaptureLog lines;
  HttpServer logging(loop, handler, lines, {}, "");
  ASSERT_TRUE(logging.listen_unix(path));
  ::chmod(folder.c_str(), 0755);
  ::chmod(path.c_str(), 0666);
  for (int i = 0; i < 2; ++i) {
    const pid_t child = ::fork();
    if (child == 0) ::_exit(is_disconnected(path) ? 0 : 1);
    int status = -1;
    ASSERT_TRUE(until([&] { return ::waitpid(child, &status, WNOHANG) == child; }));
    EXPECT_EQ(status, 0);
  }
  EXPECT_EQ(logging.counters().rejected_user, 2U);
  EXPECT_EQ(logging.counters().accepted, 0U);
  EXPECT_EQ(lines.count("forbidden from unix:uid=65534"), 1U) << lines.text();
}

TEST_F(HttpUnixSocketTest, takes_the_place_of_a_file_that_a_killed_process_has_left) {
  ASSERT_TRUE(listen_on_path(path, 1));  // closed at once, and its file stays
  ASSERT_TRUE(exists());
  EXPECT_FALSE(connect_unix(path));
  listen();
  connect().get("/").read_to(own_name);
}

TEST_F(HttpUnixSocketTest, removes_the_file_when_it_accepts_no_more) {
  listen();
  TestClient client = connect();
  client.get("/").read_to(own_name);
  server.stop_accepting();
  EXPECT_FALSE(exists());
  client.read_to_end();

  std::optional<HttpServer> other;
  other.emplace(loop, handler, log, HttpLimits{}, "");
  ASSERT_TRUE(other->listen_unix(path));
  other.reset();
  EXPECT_FALSE(exists());
}

TEST_F(HttpUnixSocketTest, the_path_may_be_longer_than_the_kernel_takes) {
  fs::path deep = folder;
  for (int i = 0; i < 3; ++i) deep /= std::string(100, 'x');
  fs::create_directories(deep);
  path = deep / "api.sock";
  listen();
  EXPECT_TRUE(exists());
  connect().get("/").read_to(own_name);
  server.stop_accepting();
  EXPECT_FALSE(exists());
}

TEST_F(HttpUnixSocketTest, the_error_names_what_is_in_the_way) {
  fs::create_directory(path);
  const auto listens = server.listen_unix(path);
  ASSERT_FALSE(listens);
  EXPECT_EQ(listens.error().message(), "socket " + path + ": Is a directory");
  path = folder / "missing/api.sock";
  EXPECT_EQ(server.listen_unix(path).error().message(), "socket " + path + ": No such file or directory");
}

TEST_F(HttpUnixSocketTest, a_server_on_the_same_port_does_not_share_it) {
  listen();
  ScriptedHandler other_handler;
  HttpServer beside(loop, other_handler, log, {}, "");
  ASSERT_TRUE(beside.listen_on_same_port(server));
  for (int i = 0; i < 16; ++i) connect().get("/").read_to(own_name);
  EXPECT_EQ(beside.counters().accepted, 0U);
}

class LimitedHttpUnixSocketTest : public HttpUnixSocketTest {
 protected:
  LimitedHttpUnixSocketTest() : HttpUnixSocketTest({.connections = 3, .connections_per_ip = 1}) {}
};

TEST_F(LimitedHttpUnixSocketTest, its_connections_count_together_and_not_by_address) {
  listen();
  TestClient first = connect(), second = connect(), third = connect();
  for (TestClient* client : {&first, &second, &third}) client->get("/").read_to(own_name);
  EXPECT_NE(connect().read_to_end().find("too many connections"), std::string::npos);
}

}  // namespace
}  // namespace p2p::test
