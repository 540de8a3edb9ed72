#include "facts/collector.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "facts/collection.hpp"
#include "facts/facts_kit_test.hpp"
#include "facts/system_texts.hpp"

namespace p2p {
namespace {

class Collectors : public testing::Test {
 protected:
  Result<Collected> run(Collector& collector, bool is_forced = false) {
    return collector.collect({is_forced, is_stopping});
  }
  std::string text_from(Collector collector) { return set_of(run(collector, true).value().facts)->text(); }

  FactsFolder root;
  CollectorSettings settings{.root = root.path,
                             .local_folder = root.path / "facts.d",
                             .search_path = root.path.native() + ":/usr/bin:/bin"};
  std::atomic<bool> is_stopping = false;
};

TEST_F(Collectors, the_status_of_dpkg_is_read_only_when_it_has_changed) {
  const std::string status =
      "Package: gone\nStatus: deinstall ok config-files\nVersion: 1\n\n"
      "Package: libc6\nStatus: install ok installed\nVersion: 2.36-9\nDescription: x\n Version: 7\n\n"
      "Package: libc6\nArchitecture: i386\nStatus: hold ok unpacked\nVersion: 2.36-10\n";
  root.put("var/lib/dpkg/status", status);
  Collector packages = packages_collector(settings);
  EXPECT_EQ(set_of(run(packages).value().facts)->text(),
            "package_manager\t\"dpkg\"\npackages.libc6\t[\"2.36-9\",\"2.36-10\"]\nunconfigured_packages\t["
            "\"libc6\"]\n");
  EXPECT_TRUE(run(packages).value().is_unchanged);
  root.put("var/lib/dpkg/status", status + "\nPackage: new\nStatus: install ok installed\nVersion: 1:1\n");
  EXPECT_EQ(run(packages).value().facts["packages.new"], Value("1:1"));
  root.put("var/lib/dpkg/updates/0000", "Package: new\nStatus: install ok half-configured\nVersion: 1:2\n");
  FactMap interrupted = run(packages).value().facts;
  EXPECT_EQ(interrupted["packages.new"], Value("1:2"));
  EXPECT_EQ(interrupted["unconfigured_packages"], Value::array({"libc6", "new"}));
}

TEST_F(Collectors, an_update_is_left_out_until_its_version_or_a_later_one_is_installed) {
  Collector packages = packages_collector(settings);
  const auto left_out_with = [&](const std::string& version) {
    root.put("var/lib/dpkg/status", "Package: shop\nStatus: install ok installed\nVersion: " + version);
    return run(packages, true).value().facts["left_out_updates"];
  };
  EXPECT_TRUE(left_out_with("1-1").is_null());
  root.put("var/lib/p2p_admin-patch/left-out", "removed 2\n\nshop\n\xff :\nshop 2-2\n");
  EXPECT_EQ(run(packages).value().facts["left_out_updates"], Value::array({"shop"}));
  EXPECT_EQ(left_out_with("2-1"), Value::array({"shop"}));
  for (const char* version : {"2-2", "10-1", "1:1-1"})
    EXPECT_TRUE(left_out_with(version).is_null()) << version;
}

TEST_F(Collectors, rpm_is_asked_where_dpkg_has_no_packages) {
  root.put("var/lib/dpkg/status", "");
  root.put("var/lib/rpm/rpmdb.sqlite", "x");
  root.put("rpm", "#!/bin/sh\necho 'warning: old' >&2; printf 'openssl\\t1:3.0.7-27.el9\\n'");
  EXPECT_EQ(text_from(packages_collector(settings)),
            "package_manager\t\"rpm\"\npackages.openssl\t\"1:3.0.7-27.el9\"\n");
  root.put("rpm", "#!/bin/sh\necho 'error: cannot open'");
  Collector packages = packages_collector(settings);
  EXPECT_FALSE(run(packages));
}

TEST_F(Collectors, systemctl_runs_when_units_have_changed_and_is_killed_when_the_node_stops) {
  EXPECT_EQ(text_from(units_collector(settings)), "");
  root.put("run/systemd/system/x", "");
  root.put("systemctl", "#!/bin/sh\n");
  Collector units = units_collector(settings);
  EXPECT_EQ(run(units).value().facts["units.failed"], Value::array());
  root.put("systemctl", "#!/bin/sh\necho 'a.service loaded failed failed A'");
  EXPECT_TRUE(run(units).value().is_unchanged);
  root.put("run/systemd/units/x", "");
  EXPECT_EQ(run(units).value().facts["units.failed"], Value::array({"a.service"}));
  root.put("systemctl", "#!/bin/sh\nexec sleep 60");
  is_stopping = true;
  EXPECT_THAT(run(units).error().message(), testing::HasSubstr("systemctl failed"));
}

TEST_F(Collectors, a_reboot_is_pending_for_a_marker_or_a_newer_kernel_of_the_same_flavour) {
  root.put("proc/sys/kernel/osrelease", "6.1.0-9-amd64\n");
  for (const char* other : {"6.1.0-9-amd64", "6.1.0-8-amd64", "6.1.0-20-rt-amd64"})
    root.put(std::string("boot/vmlinuz-") + other, "");
  EXPECT_EQ(text_from(reboot_collector(settings)), "reboot.pending\tfalse\n");
  root.put("boot/vmlinuz-6.1.0-18-amd64", "");
  EXPECT_THAT(text_from(reboot_collector(settings)),
              testing::HasSubstr("kernel 6.1.0-18-amd64 is installed"));
  root.put("run/reboot-required", "");
  root.put("run/reboot-required.pkgs", "libc6\ndbus\nlibc6\n");
  EXPECT_EQ(text_from(reboot_collector(settings)),
            "reboot.pending\ttrue\nreboot.reason\t\"required by dbus, libc6\"\n");
}

TEST_F(Collectors, a_kernel_that_the_last_boot_did_not_activate_is_visible_but_needs_no_reboot) {
  root.put("proc/sys/kernel/osrelease", "6.4.0-150600.21-default\n");
  root.put("boot/Image-6.4.0-150600.23.7-default", "");
  root.put("proc/stat", "cpu 1\nbtime 60\n");
  EXPECT_NE(reboot_reason(root.path), "");
  root.put("proc/stat", "cpu 1\nbtime 99999999999\n");
  EXPECT_EQ(text_from(reboot_collector(settings)),
            "reboot.inactive_kernel\t\"6.4.0-150600.23.7-default\"\nreboot.pending\tfalse\n");
}

TEST(Kernels, only_a_newer_one_of_the_same_flavour_counts) {
  const std::vector<std::vector<std::string>> rows{
      // running, newer, other flavours
      {"6.1.0-37-amd64", "6.12.38+deb13-amd64", "6.12.41+deb13-cloud-amd64"},
      {"6.1.0-0.deb11.13-cloud-amd64", "6.12.12+bpo-cloud-amd64", "6.13.1-amd64"},
      {"6.1.0-9-686-pae", "6.10.6+bpo-686-pae", "6.11.0-1-686"},
      {"6.8.0-99-generic", "6.8.0-100-generic", "6.8.0-101-generic-64k", "6.8.0-1010-aws"},
      {"6.1.0-rpi7-rpi-v8", "6.6.31+rpt-rpi-v8", "6.6.51+rpt-rpi-2712", "6.6.51+rpt-rpi-v7"},
      {"6.1.21-v7+", "6.1.22-v7+", "6.1.23-v8+"},
      {"5.14.0-427.el9.x86_64", "5.14.0-427.13.1.el9_4.x86_64", "5.14.0-503.el9.x86_64+debug", "0-rescue-ab"},
      {"5.3.18-lp152.19-default", "5.14.21-150500.55.65-default", "6.4.0-1-rt", "6.4.0-1-default.gz"},
      {"6.9.1-1.g0c1d-default", "6.9.2-1.gfe3a-default"}};
  for (const std::vector<std::string>& row : rows) {
    EXPECT_EQ(newer_kernel(row[0], row), row[1]);
    EXPECT_EQ(newer_kernel(row[1], row), "");
  }
}

TEST_F(Collectors, dpkg_and_rpm_coexist) {
  root.put("var/lib/dpkg/status", "Package: tool\nStatus: install ok installed\nVersion: 1\n");
  root.put("var/lib/rpm/rpmdb.sqlite", "x");
  root.put("rpm", "#!/bin/sh\nprintf 'bash\\t5\\n'");
  EXPECT_THAT(text_from(packages_collector(settings)),
              testing::HasSubstr("\"rpm\"\npackages.bash\t\"5\"\npackages.tool"));
  root.put("var/lib/dpkg/status", "Package: dpkg\nStatus: install ok installed\nVersion: 1\n");
  EXPECT_THAT(text_from(packages_collector(settings)), testing::HasSubstr("\"dpkg\"\npackages.bash"));
  root.put("rpm", "#!/bin/sh\n");
  EXPECT_THAT(text_from(packages_collector(settings)), testing::HasSubstr("\"dpkg\"\npackages.dpkg"));
}

TEST_F(Collectors, dnf_runs_only_after_a_change_and_missing_lists_are_a_failure) {
  root.put("var/lib/rpm/rpmdb.sqlite", "x");
  root.put("dnf",
           "#!/bin/sh\ncase $* in *repolist) printf 'repo id\\nbase Base\\n';; *--security) echo update a;; "
           "*) echo update a; echo update b; esac");
  root.put("rpm", "#!/bin/sh\nprintf '\\t'");
  settings.updates_delay = std::chrono::hours(1);
  Collector updates = updates_collector(settings);
  EXPECT_TRUE(run(updates, true).value().facts.empty());
  EXPECT_FALSE(updates.collect({true, is_stopping, true}));
  root.put("var/cache/dnf/base-0123/repodata/repomd.xml", "x");
  std::filesystem::last_write_time(root.path / "var/cache/dnf/base-0123/repodata/repomd.xml",
                                   std::chrono::file_clock::now() - std::chrono::minutes(150));
  EXPECT_EQ(run(updates).value().facts["updates.lists_age_hours"], Value(2));
  EXPECT_EQ(run(updates).value().facts["updates.security"], Value::array({"a"}));
  root.put("dnf", "#!/bin/sh\nexit 1");
  EXPECT_EQ(updates.collect({true, is_stopping, true}).value().facts["updates.count"], Value(2));
  root.put("var/lib/rpm/rpmdb.sqlite", "xx");
  EXPECT_FALSE(run(updates));
}

TEST_F(Collectors, dnf_5_gets_a_temporary_home_and_takes_no_lock) {
  root.put("var/lib/rpm/rpmdb.sqlite", "x");
  root.put("var/cache/libdnf5/base-0123/repodata/repomd.xml", "x");
  root.put("rpm", "#!/bin/sh\nprintf '\\t'");
  root.put("dnf5", "#!/bin/sh\n");
  for (const std::string version : {"5.2.18.0", "5.4.6.0", "5.10.0.0"}) {
    root.put(
        "dnf",
        "#!/bin/sh\nmkdir -p \"${HOME:?}/.local/state\" || exit\ncase $* in\n--version) echo dnf5 version " +
            version +
            ";;\n*repolist) printf 'repo id\\nbase Base\\n';;\n"
            "*skip_system_repo_lock=1*) echo update $HOME; echo update unlocked;;\n"
            "*) echo update $HOME; esac");
    const Value names =
        updates_collector(settings).collect({true, is_stopping, true}).value().facts["updates.packages"];
    ASSERT_EQ(names.size(), version == "5.2.18.0" ? 1U : 2U) << version;
    EXPECT_THAT(names[0].as_string(), testing::HasSubstr("/p2p_admin-dnf-"));
    EXPECT_FALSE(std::filesystem::exists(names[0].as_string()));
  }
}

TEST(NameList, one_that_is_too_long_says_so) {
  std::set<std::string> names;
  for (int i = 0; i < 5000; ++i) names.insert("package-" + std::to_string(i));
  const Array list = name_list(names);
  EXPECT_TRUE(FactSet::make({{"list", list}}));
  EXPECT_EQ(list.back().as_string(), "and " + std::to_string(5001 - list.size()) + " more");
}

TEST_F(Collectors, the_boot_time_follows_a_clock_that_is_corrected_after_the_start) {
  root.put("proc/meminfo", "MemTotal: 1 kB\n");
  root.put("proc/stat", "cpu 1\nbtime 60\n");
  Collector machine = machine_collector(settings);
  EXPECT_EQ(run(machine).value().facts["boot_time"], Value("1970-01-01T00:01:00Z"));
  root.put("proc/stat", "cpu 1\nbtime 1800000000\n");
  EXPECT_EQ(run(machine).value().facts["boot_time"], Value("2027-01-15T08:00:00Z"));
}

TEST_F(Collectors, only_listening_sockets_are_ports) {
  root.put("proc/net/tcp", "sl\n 0: 00000000:0016 00000000:0000 0A\n 1: 0100007F:9C40 0100007F:0016 01\n");
  root.put("proc/net/tcp6", "sl\n 0: 00:0016 00:0000 0A\n 1: 00:01BB 00:0000 0A\n");
  root.put("proc/net/udp", "sl\n 0: 00:9C41 08:0035 01\n 1: 00:007B 00:0000 07\n");
  EXPECT_EQ(text_from(ports_collector(settings)), "ports.tcp\t[22,443]\nports.udp\t[123]\n");
}

TEST_F(Collectors, a_bad_local_file_keeps_its_last_values_and_does_not_affect_the_others) {
  root.put("facts.d/app.json",
           "\xEF\xBB\xBF{\"v\": 1, \"db\": [{\"n\\t\": \"x\"}], \"l\": [1, \"a\"], \"no\": null}\r\n");
  root.put("facts.d/app.json~", "ignored");
  Collector local = local_collector(settings);
  const FactSetPtr first = collected_set(run(local).value(), FactSet()).value();
  EXPECT_EQ(first->text(), "local.app.db.0.n_\t\"x\"\nlocal.app.l\t[1,\"a\"]\nlocal.app.v\t1\n");
  root.put("facts.d/app.json", "{\"v\": ");
  root.put("facts.d/app2.json", "true");
  root.put("facts.d/big.json", '"' + std::string(40'000, 'x') + '"');
  root.put("facts.d/twice.json", R"({"a.b": 1, "a": {"b": 2}})");
  ASSERT_EQ(::mkfifo((root.path / "facts.d/pipe.json").c_str(), 0600), 0);
  const MachineFacts facts{{collected_set(run(local).value(), *first).value()}};
  EXPECT_EQ(facts.value_of("local.app.v"), Value(1));
  EXPECT_EQ(facts.value_of("local.app2"), Value(true));
  const Value stale = facts.stale_groups();
  EXPECT_EQ(stale.size(), 4U);
  EXPECT_THAT(stale["local.app"].as_string(), testing::HasSubstr("app.json: line 1"));
  EXPECT_EQ(stale_reason(stale, "local.app2"), nullptr);
  std::filesystem::permissions(settings.local_folder, std::filesystem::perms::all);
  EXPECT_FALSE(run(local));
}

TEST(Virtualization, the_firmware_of_a_cloud_vendor_counts_only_under_a_hypervisor) {
  EXPECT_EQ(virtualization_of({.firmware = "Amazon EC2 m5.metal", .cpu_flags = "fpu"}), "none");
  EXPECT_EQ(virtualization_of({.firmware = "Amazon EC2 m5.large", .cpu_flags = "fpu hypervisor"}), "amazon");
  EXPECT_EQ(virtualization_of({.firmware = "QEMU", .clocks = "tsc kvm-clock", .cpu_flags = "hypervisor"}),
            "kvm");
  EXPECT_EQ(virtualization_of({.container = "lxc", .cpu_flags = "hypervisor"}), "lxc");
}

}  // namespace
}  // namespace p2p
