#include "state/machine_traits.hpp"

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

const MachineTraits first_start{"web1.example", "10.0.0.6", "id-1", "12@100", {"mac-a", "mac-b"}};

TEST(MachineTraits, a_machine_stays_the_same_with_a_new_address_name_or_one_new_card) {
  for (const MachineTraits& now : std::vector<MachineTraits>{
           first_start,
           {"ip-10-0-0-9", "10.0.0.9", "id-1", "12@100", {"mac-a", "mac-b"}},
           {"web1.example", "10.0.0.9", "id-1", "12@100", {"mac-b", "mac-c"}},
           {"web1.example", "10.0.0.6", "id-2", "77@900", {"mac-a"}},  // restored in place
           {"web1.example", "10.0.0.9", "", "", {}}})
    EXPECT_EQ(first_start.difference(now), "") << now.hostname << ' ' << now.address;
}

TEST(MachineTraits, a_clone_is_another_machine) {
  EXPECT_EQ(first_start.difference({"web1.example", "10.0.0.6", "id-1", "12@100", {"mac-c"}}),
            "other hardware");
  EXPECT_EQ(first_start.difference({"web1.example", "10.0.0.9", "id-2", "12@100", {}}),
            "another machine id and another address");
  EXPECT_EQ(first_start.difference({"web2.example", "10.0.0.6", "id-1", "77@900", {"mac-a"}}),
            "copied files and another host name");
}

TEST(MachineTraits, only_permanent_addresses_of_real_cards_count_as_hardware) {
  const test_state::TempFolder folder;
  const StateDir state = StateDir::open(folder / "state").value();
  const auto add = [&](const std::string& name, const char* address, const char* type, bool is_card) {
    const std::filesystem::path at = folder / "sys/class/net" / name;
    std::filesystem::create_directories(is_card ? at / "device" : at);
    test_state::put(at / "address", address);
    test_state::put(at / "addr_assign_type", type);
  };
  add("eth0", "52:54:00:00:00:01\n", "0\n", true);
  add("wlan0", "02:00:00:00:00:02\n", "3\n", true);
  add("lo", "00:00:00:00:00:00\n", "0\n", false);
  add("ens4", "42:01:0a:00:00:06\n", "0\n", true);
  const MachineTraits traits = MachineTraits::detect(state, "10.0.0.6", folder.path());
  EXPECT_EQ(traits.hardware, std::vector<std::string>{"52:54:00:00:00:01"});
  EXPECT_EQ(read_machine_traits(state, "web1").value(), std::nullopt);
  ASSERT_TRUE(write_machine_traits(state, "web1", traits));
  EXPECT_EQ(read_machine_traits(state, "web1").value(), traits);
}

TEST(MachineTraits, a_container_may_move_to_another_host) {
  const test_state::TempFolder folder;
  const StateDir state = StateDir::open(folder / "state").value();
  const auto on_host = [&](const char* uuid) {
    std::filesystem::create_directories(folder / "sys/class/dmi/id");
    test_state::put(folder / "sys/class/dmi/id/product_uuid", uuid);
    return MachineTraits::detect(state, "10.0.0.6", folder.path());
  };
  const auto after_move = [&] {
    const MachineTraits before = on_host("host-1");
    return before.difference(on_host("host-2"));
  };
  EXPECT_EQ(after_move(), "");
  std::filesystem::create_directories(folder / "sys/class/net/eth0/device");
  EXPECT_EQ(after_move(), "other hardware") << "with a network card it is a machine";
  test_state::put(folder / ".dockerenv", "");
  EXPECT_EQ(after_move(), "") << "a container in the network of its host";
}

}  // namespace
}  // namespace p2p
