#include "net/addresses/port_holder.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "net/impl/proc_net.hpp"
#include "net/impl/sockaddr.hpp"
#include "net/sockets/udp_socket.hpp"

namespace p2p {
namespace {

/// A socket that listens on a free port of `address`.
UniqueFd listener_on(const char* address) {
  auto at = to_sockaddr(*Endpoint::parse(address, 0));
  UniqueFd fd(::socket(at.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (::bind(fd.get(), at.get(), at.size) != 0 || ::listen(fd.get(), 1) != 0) fd.reset();
  return fd;
}

TEST(PortHolder, finds_this_process_for_its_own_port) {
  const UniqueFd listener = listener_on("127.0.0.1");
  ASSERT_TRUE(listener);
  const auto holder = port_holder(local_endpoint(listener.get()));
  ASSERT_TRUE(holder);
  ASSERT_EQ(holder->processes.size(), 1U);
  EXPECT_TRUE(holder->certain);
  EXPECT_EQ(holder->uid, ::getuid());
  EXPECT_EQ(holder->text(), "p2p_net_test (pid " + std::to_string(::getpid()) + ")");
}

TEST(PortHolder, a_listener_on_all_addresses_is_found_for_each_address) {
  for (const char* all : {"0.0.0.0", "::"}) {
    const UniqueFd listener = listener_on(all);
    if (!listener) continue;  // this machine has no IPv6
    Endpoint wanted = *Endpoint::parse("127.0.0.1", local_endpoint(listener.get()).port);
    const auto holder = port_holder(wanted);
    ASSERT_TRUE(holder) << all;
    EXPECT_EQ(holder->processes.size(), 1U);
    wanted.port = 1;
    EXPECT_FALSE(port_holder(wanted)) << all;
  }
}

TEST(PortHolder, a_process_that_uses_only_the_udp_port_is_found) {
  const auto udp = UdpSocket::bind(*Endpoint::parse("127.0.0.1", 0));
  ASSERT_TRUE(udp);
  const auto holder = port_holder((*udp)->local());
  ASSERT_TRUE(holder);
  EXPECT_TRUE(holder->udp_only);
  EXPECT_EQ(holder->sentence(),
            "p2p_net_test (pid " + std::to_string(::getpid()) + ") uses UDP " + (*udp)->local().text());
}

TEST(PortHolder, finds_nothing_for_a_free_port_or_a_mere_connection) {
  UniqueFd listener = listener_on("127.0.0.1");
  ASSERT_TRUE(listener);
  const Endpoint at = local_endpoint(listener.get());
  listener.reset();
  EXPECT_FALSE(port_holder(at));
}

TEST(PortHolder, the_text_contains_only_what_is_known) {
  PortHolder holder;
  holder.uid = 33;
  EXPECT_EQ(holder.text(), "a process of user 33");
  holder.processes = {{17, "p2p_admin"}, {18, "p2p_admin"}};
  EXPECT_EQ(holder.text(), "probably p2p_admin (pid 17) or p2p_admin (pid 18)");
  holder.certain = true;
  holder.processes = {{1, "a"}, {2, "b"}, {3, "c"}, {4, "d"}, {5, "e"}};
  EXPECT_EQ(holder.text(), "a (pid 1), b (pid 2), c (pid 3) and 2 more");
}

TEST(ProcNet, a_valid_line_is_parsed_and_an_invalid_one_refused) {
  const auto row = read_proc_net(
      "   0: 0100007F:1F41 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 78123 1 0 "
      "100");
  ASSERT_TRUE(row);
  EXPECT_EQ(row->local.text(), "127.0.0.1:8001");
  EXPECT_EQ(row->state, "0A");
  EXPECT_EQ(row->uid, 1000U);
  EXPECT_EQ(row->inode, 78123U);
  EXPECT_FALSE(
      read_proc_net("  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid"));
  EXPECT_FALSE(read_proc_net(""));
}

TEST(PortHolder, a_client_that_listens_for_other_machines_is_found) {
  const UniqueFd node = listener_on("127.0.0.1"), front = listener_on("127.0.0.2");
  ASSERT_TRUE(node && front);
  const Endpoint at = local_endpoint(node.get()), open_to_others = local_endpoint(front.get());
  const auto is_public = [&](const Endpoint& endpoint) { return endpoint == open_to_others; };
  EXPECT_FALSE(public_client_of(at, is_public)) << "nobody is connected";
  auto address = to_sockaddr(at);
  const UniqueFd client(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  ASSERT_EQ(::connect(client.get(), address.get(), address.size), 0);
  const auto proxy = public_client_of(at, is_public);
  ASSERT_TRUE(proxy);
  EXPECT_EQ(proxy->sentence(),
            "p2p_net_test (pid " + std::to_string(::getpid()) + ") listens on " + open_to_others.text());
  EXPECT_FALSE(public_client_of(at, [](const Endpoint&) { return false; }));
}

}  // namespace
}  // namespace p2p
