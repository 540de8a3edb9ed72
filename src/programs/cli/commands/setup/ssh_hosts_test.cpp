#include "cli/commands/setup/ssh_hosts.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cli/commands/setup/replacements.hpp"

namespace p2p {
namespace {

/// The destinations, each with its port after a slash, or the error.
std::string ssh_targets(const std::vector<std::string>& terms) {
  const Result<SshHosts> found = parse_ssh_hosts(terms);
  if (!found) return found.error().message();
  std::string text;
  for (const SshHost& host : found->hosts)
    text +=
        (text.empty() ? "" : " ") + host.destination + (host.port == 0 ? "" : fmt::format("/{}", host.port));
  return text;
}

TEST(SshHosts, what_ssh_understands_reaches_it_unchanged) {
  for (const char* host :
       {"Web-1", "ann@web-1.example.com", "ann@corp@web", "fd00::7", "ann@fd00::7:22", "::1", "fe80::1%eth0",
        "ssh://ann@web:2222", "ssh://[fd00::7]:22", "docker:shop", "22"})
    EXPECT_EQ(ssh_targets({host}), host);
}

TEST(SshHosts, a_port_follows_one_colon_or_brackets) {
  EXPECT_EQ(ssh_targets({"web:2222", "ann@10.0.0.7:22", "ann@[fd00::7]:2222", "[fd00::8]", "[web-1]:23"}),
            "web/2222 ann@10.0.0.7/22 ann@fd00::7/2222 fd00::8 web-1/23");
  for (const char* host : {"web:", "web:0", "web:65536", "[::1]:x", "[::1]:22x", "[::1]:"})
    EXPECT_TRUE(ssh_targets({host}).contains("invalid port")) << host;
}

TEST(SshHosts, ranges_are_spelt_out_also_where_node_would_match_a_glob) {
  EXPECT_EQ(ssh_targets({"a[9-10]", "b[09-10]", "c[1-2]", "d[a:b]", "e[1,3]", "f[12]"}),
            "a9 a10 b09 b10 c1 c2 da db e1 e3 f1 f2");
  EXPECT_EQ(ssh_targets({"ann@10.0.0.[1-2]:22", "localhost:220[1-2]", "[::1]:220[1-2]", "[1-2].web"}),
            "ann@10.0.0.1/22 ann@10.0.0.2/22 localhost/2201 localhost/2202 ::1/2201 ::1/2202 1.web 2.web");
  EXPECT_EQ(parse_ssh_hosts({"web-[1-25]"}).value().hosts.size(), 25U);
  for (const char* host :
       {"web-[3-1]", "web-[1-", "web-]", "web-[]", "web-[!1]", "w[1-99999]", "w[a-z][a-z][a-z]"})
    EXPECT_FALSE(parse_ssh_hosts({host})) << host;
}

TEST(SshHosts, exclusions_apply_wherever_they_stand_and_each_host_counts_once) {
  EXPECT_EQ(ssh_targets({"!web-2", "root@web-[1-3]:22", "db-1", "!DB-*", "root@web-1:22"}),
            "root@web-1/22 root@web-3/22");
  EXPECT_EQ(ssh_targets({"vm:220[1-2]", "!vm:2201"}), "vm/2202");
  EXPECT_EQ(parse_ssh_hosts({"web-1", "!wbe-1"}).value().idle_exclusions, std::vector<std::string>{"!wbe-1"});
  EXPECT_TRUE(ssh_targets({"web-1", "!web-1"}).contains("no host is left"));
}

TEST(SshHosts, a_host_cannot_be_an_option_of_ssh) {
  for (const char* host :
       {"", "-oProxyCommand=x", "[-oProxyCommand=x]:22", "web 1", "web-1\r", "ann@", ":22"})
    EXPECT_TRUE(ssh_targets({host}).contains("is not a host")) << host;
}

/// "host=node ...", or the error.
std::string replaced_nodes(const std::vector<std::string>& names, const std::vector<std::string>& hosts) {
  const Array nodes{Value{{"node_id", "web-1"}, {"role", "worker"}, {"address", "10.0.0.1"}},
                    Value{{"node_id", "db"}, {"hostname", "PG.example.com"}, {"address", "10.0.0.2"}},
                    Value{{"node_id", "ctl"}, {"role", "coordinator"}}};
  const Result<Replacements> found = match_replacements(names, parse_ssh_hosts(hosts).value().hosts, nodes);
  if (!found) return found.error().message();
  std::string text;
  for (const auto& [host, node] : *found) text += host + '=' + node["node_id"].as_string() + ' ';
  return text;
}

TEST(Replacements, a_node_is_replaced_by_the_only_host_or_by_the_one_with_its_name_or_address) {
  EXPECT_EQ(replaced_nodes({"db"}, {"10.0.0.9"}), "10.0.0.9=db ");
  EXPECT_EQ(replaced_nodes({"db", "web-1"}, {"root@Web-1.lan:22", "web-10", "10.0.0.1", "pg.example.com"}),
            "pg.example.com=db root@Web-1.lan:22=web-1 ");
  EXPECT_EQ(replaced_nodes({"db"}, {"10.0.0.[1-3]"}), "10.0.0.2=db ");
}

TEST(Replacements, nothing_is_guessed) {
  EXPECT_TRUE(replaced_nodes({"db"}, {"a", "b"}).contains("cannot tell"));
  EXPECT_TRUE(replaced_nodes({"db"}, {"db.east", "db.west"}).contains("cannot tell"));
  EXPECT_TRUE(replaced_nodes({"web-2"}, {"web-2"}).contains("no machine is named web-2"));
  EXPECT_TRUE(replaced_nodes({"ctl"}, {"ctl"}).contains("is a coordinator"));
}

}  // namespace
}  // namespace p2p
