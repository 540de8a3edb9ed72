#include "../mounts.hpp"

#include <gmock/gmock.h>

#include "../host_facts.hpp"
#include "../private_folders.hpp"

namespace system_service {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(PrivateFolders, only_what_systemd_has_replaced_is_private) {
  EXPECT_THAT(private_folders("1 0 8:1 / /var/tmp rw\n2 1 8:1 /tmp/systemd-private-a/tmp /tmp rw\n"
                              "3 1 0:2 /systemd/inaccessible/dir /home ro\n"),
              ElementsAre("/tmp", "/home"));
}

TEST(PrivateFolders, a_command_names_a_folder_with_a_path_that_starts_there) {
  for (const char* text :
       {"df /tmp", "rm \"/tmp/a b\"", "dd of=/tmp/x", "p2p_as_root id >/tmp/x", "a\nls /tmp*"})
    EXPECT_TRUE(names_folder(text, "/tmp")) << text;
  for (const char* text : {"ls /tmpl /srv/tmp", "ls ${A}/tmp \"$A\"/tmp", " # /tmp", "p2p_as_root rm /tmp/x"})
    EXPECT_FALSE(names_folder(text, "/tmp")) << text;
}

TEST(Mounts, only_disks_and_network_file_systems_are_listed) {
  EXPECT_THAT(real_mounts("proc /proc proc rw 0 0\n"
                          "sysfs /sys sysfs rw 0 0\n"
                          "/dev/sda1 / ext4 rw,relatime 0 0\n"
                          "tmpfs /run tmpfs rw 0 0\n"
                          "/dev/loop3 /snap/core squashfs ro 0 0\n"
                          "server:/export /mnt/share nfs4 rw 0 0\n"
                          "tank/home /home zfs rw 0 0\n"
                          "portal /run/user/1000/doc fuse.portal rw 0 0\n"
                          "overlay /var/lib/docker/overlay2/x/merged overlay rw 0 0\n"),
              ElementsAre("/", "/mnt/share", "/home"));
}

TEST(Mounts, unknown_types_count_as_storage) {
  EXPECT_THAT(
      real_mounts("pool /a fuse.mergerfs rw 0 0\npool /b fuse.mergerfs rw 0 0\nubi0:data /c ubifs rw 0 0\n"
                  "/etc/auto.misc /misc autofs rw 0 0\n"),
      ElementsAre("/a", "/b", "/c"));
}

TEST(Mounts, the_root_of_a_container_is_shown_though_it_is_an_overlay) {
  EXPECT_THAT(real_mounts("overlay / overlay rw 0 0\n"), ElementsAre("/"));
}

TEST(Mounts, a_device_is_listed_at_its_first_mount_point) {
  EXPECT_THAT(
      real_mounts("/dev/sda1 / ext4 rw 0 0\n/dev/sda1 /srv/bound ext4 rw 0 0\n/dev/sdb1 / ext4 rw 0 0\n"),
      ElementsAre("/"));
}

TEST(Mounts, a_mounted_file_is_no_disk_and_does_not_hide_a_folder_of_its_device) {
  EXPECT_THAT(
      real_mounts(
          "/dev/a /dev/console ext4 rw 0 0\n/dev/a /etc/hosts ext4 rw 0 0\n/dev/a /data ext4 rw 0 0\n",
          max_mounts, [](const std::string& mount) { return mount == "/etc/hosts"; }),
      ElementsAre("/data"));
}

TEST(Mounts, mount_points_with_blanks_are_decoded) {
  EXPECT_THAT(real_mounts("/dev/sdb1 /media/my\\040disk\\0 vfat rw 0 0\n"), ElementsAre("/media/my disk\\0"));
}

TEST(Mounts, the_number_of_mounts_is_limited) {
  std::string text;
  for (int i = 0; i < 1000; ++i)
    text += "/dev/x" + std::to_string(i) + " /m/" + std::to_string(i) + " ext4 rw 0 0\n";
  EXPECT_EQ(real_mounts(text).size(), 64U);
  EXPECT_EQ(real_mounts(text, 300).size(), 300U);
}

TEST(Mounts, a_disk_is_hidden_when_the_sandbox_replaces_removes_or_covers_it) {
  const std::string root = "/dev/a / ext4 rw 0 0\n", data = "/dev/b /home/data ext4 rw 0 0\n";
  const std::string machine = root + "/dev/c /home ext4 rw 0 0\n" + data,
                    cover = "tmpfs /home tmpfs ro 0 0\n";
  EXPECT_TRUE(is_hidden_mount("/home", root + cover, machine));
  EXPECT_TRUE(is_hidden_mount("/home/data", root + cover, machine));
  EXPECT_TRUE(is_hidden_mount("/home/data", machine + cover, machine));
  EXPECT_FALSE(is_hidden_mount("/", root + cover, machine));
  EXPECT_FALSE(is_hidden_mount("/home/data", machine, machine));
}

TEST(Mounts, space_is_read_and_absent_for_a_missing_path) {
  const auto space = read_disk_space("/");
  ASSERT_TRUE(space);
  EXPECT_GT(space->total, 0);
  EXPECT_LE(space->used, space->total);
  EXPECT_FALSE(read_disk_space("/no/such/mount"));
}

TEST(HostFacts, the_name_of_the_distribution_is_unquoted) {
  EXPECT_EQ(pretty_name("ID=debian\nPRETTY_NAME=\"Debian GNU/Linux 12\"\n"), "Debian GNU/Linux 12");
  EXPECT_EQ(pretty_name("PRETTY_NAME=Alpine"), "Alpine");
  EXPECT_EQ(pretty_name(""), "Linux");
}

TEST(HostFacts, os_release_is_read_as_a_shell_reads_it) {
  const std::string_view text =
      "\xEF\xBB\xBF"
      "ID=debian\r\n#ID=old\nID_LIKE=x\n  VERSION_ID=11\nVERSION_ID=\"12\" # upgraded\n"
      R"(NAME="Our \"OS\" #1 \x")"
      "\nA='a\\b'\nB=two words \nC=c # why";
  EXPECT_EQ(os_release_value(text, "ID"), "debian");
  EXPECT_EQ(os_release_value(text, "VERSION_ID"), "12");
  EXPECT_EQ(os_release_value(text, "NAME"), R"(Our "OS" #1 \x)");
  EXPECT_EQ(os_release_value(text, "A"), "a\\b");
  EXPECT_EQ(os_release_value(text, "B"), "two words");
  EXPECT_EQ(os_release_value(text, "C"), "c");
  EXPECT_EQ(os_release_value(text, "VERSION"), "");
}

}  // namespace
}  // namespace system_service
