#include "access/certificates/certificate_files.hpp"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "pki/certificate_request.hpp"
#include "pki/cluster_ca.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

/// tls.cert and tls.key are symbolic links into a folder of this renewal, as certbot makes them.
class CertificateFilesTest : public testing::Test {
 protected:
  CertificateFilesTest() {
    fs::create_directories(folder);
    config.tls_cert = folder / "cert.pem";
    config.tls_key = folder / "key.pem";
  }
  ~CertificateFilesTest() override { fs::remove_all(folder); }

  void write(const fs::path& name, std::string_view text) const {
    std::ofstream(folder / name) << text;
    fs::permissions(folder / name, fs::perms::owner_read | fs::perms::owner_write);
  }
  void link(const fs::path& name, const fs::path& to) const {
    fs::create_symlink(to, folder / "new");
    fs::rename(folder / "new", folder / name);
  }
  /// A new certificate, valid for 30 days from now on.
  void issue(const std::string& name) const {
    const Secret key = make_private_key().value();
    const std::string cluster(32, 'a');
    write(name + ".pem", ca.issue(make_certificate_request(key).value(), {cluster, "worker", name},
                                  {name + ".example"}, clock.wall())
                             .value());
    write(name + ".key", key.reveal());
  }
  void pass_minute() {
    loop.advance(1min);
    loop.run_pool();
  }

  const fs::path folder = testing::TempDir() + "certificate-files-" + std::to_string(::getpid());
  ManualClock clock;
  ManualExecutor loop{clock};
  CaptureLog log;
  Config config;
  const ClusterCa ca = ClusterCa::create(std::string(32, 'a'), clock.wall()).value();
  std::string used;  // names of the certificate in use
  CertificateFiles files{loop, log, [this](const PublicCertificate* certificate) -> Result<void> {
                           used = certificate == nullptr ? "" : certificate->names;
                           return {};
                         }};
};

TEST_F(CertificateFilesTest, changed_links_are_followed_within_a_minute) {
  issue("one");
  issue("two");
  link("cert.pem", "one.pem");
  link("key.pem", "one.key");
  files.start(config);
  EXPECT_EQ(used, "one.example");
  EXPECT_TRUE(log.has("for one.example to browsers, valid until 2026-12-22T")) << log.text();
  link("cert.pem", "two.pem");
  pass_minute();  // in the middle of the change
  EXPECT_EQ(used, "one.example");
  EXPECT_FALSE(log.has("ERROR")) << log.text();
  link("key.pem", "two.key");
  pass_minute();
  EXPECT_EQ(used, "two.example");
  EXPECT_EQ(files.problem(), "");
}

TEST_F(CertificateFilesTest, a_problem_is_reported_once_and_the_previous_certificate_stays) {
  issue("one");
  link("cert.pem", "one.pem");
  link("key.pem", "one.key");
  files.start(config);
  write("one.pem", "hello");
  for (int i = 0; i < 5; ++i) pass_minute();
  EXPECT_EQ(used, "one.example");
  EXPECT_EQ(log.count("cert.pem: has no certificate in PEM"), 1U) << log.text();
  EXPECT_TRUE(log.has("the previous certificate stays in use"));
  EXPECT_NE(files.problem(), "");
  files.reload(config);  // SIGHUP: at once, and again
  loop.run_pool();
  EXPECT_EQ(log.count("cert.pem: has no certificate in PEM"), 2U) << log.text();
}

TEST_F(CertificateFilesTest, a_node_starts_without_them_and_takes_them_when_they_appear) {
  files.start(config);
  EXPECT_TRUE(log.has(
      "cert.pem: the file does not exist (until you fix this, browsers get the cluster's certificate)"))
      << log.text();
  issue("one");
  link("cert.pem", "one.pem");
  link("key.pem", "one.key");
  fs::permissions(folder / "one.key", fs::perms::others_read, fs::perm_options::add);
  files.reload(config);
  loop.run_pool();
  EXPECT_TRUE(log.has("key.pem: every user can read this secret; run: chmod 600")) << log.text();
  fs::permissions(folder / "one.key", fs::perms::others_read, fs::perm_options::remove);
  pass_minute();
  EXPECT_EQ(used, "one.example");
}

TEST_F(CertificateFilesTest, its_end_is_announced_once_a_day_from_the_last_third_on) {
  issue("one");
  link("cert.pem", "one.pem");
  link("key.pem", "one.key");
  files.start(config);
  clock.advance(19 * 24h);
  pass_minute();
  EXPECT_FALSE(log.has("WARN")) << log.text();
  for (std::size_t day = 1; day <= 2; ++day) {
    clock.advance(24h);
    for (int i = 0; i < 3; ++i) pass_minute();
    EXPECT_EQ(log.count("expires at 2026-12-22T"), day) << log.text();
  }
}

TEST_F(CertificateFilesTest, its_end_is_one_problem_until_it_is_renewed) {
  issue("one");
  link("cert.pem", "one.pem");
  link("key.pem", "one.key");
  files.start(config);
  EXPECT_TRUE(files.problems().empty());
  clock.advance(21 * 24h);
  const FeatureProblem soon = files.problems().at(0);
  EXPECT_TRUE(soon.reason.contains("tls.cert expires at 2026-12-22T")) << soon.reason;
  EXPECT_FALSE(soon.is_warning) << "warnings are not sent to receivers";
  clock.advance(10 * 24h);
  EXPECT_TRUE(files.problems().at(0).reason.contains("tls.cert expired at"));
  EXPECT_EQ(files.problems().at(0).id, soon.id);
  issue("one");
  pass_minute();
  EXPECT_TRUE(files.problems().empty());
}

TEST_F(CertificateFilesTest, a_file_is_reported_each_time_it_goes_missing) {
  issue("one");
  link("key.pem", "one.key");
  files.start(config);
  for (int round = 0; round < 3; ++round) {
    EXPECT_TRUE(files.problems().at(0).reason.contains("cert.pem: the file does not exist"));
    link("cert.pem", "one.pem");
    pass_minute();
    fs::remove(folder / "cert.pem");
    pass_minute();
    EXPECT_TRUE(files.problems().empty()) << "a renewal may be under way";
    pass_minute();
  }
}

TEST_F(CertificateFilesTest, reload_follows_the_settings) {
  issue("one");
  files.start({});
  config.tls_cert = folder / "one.pem";
  config.tls_key.clear();
  files.reload(config);
  EXPECT_TRUE(log.has("tls.cert is set without tls.key")) << log.text();
  config.tls_key = folder / "one.key";
  files.reload(config);
  loop.run_pool();
  EXPECT_EQ(used, "one.example");
  files.reload({});
  EXPECT_EQ(used, "");
}

}  // namespace
}  // namespace p2p
