// p2p_store_simulation: the real feature `service_store` on one to three coordinators and two workers. Services write while nodes
// crash, lose power, freeze or are cut off, and while administrators add and remove coordinators, restore backups and recover.
// testing/cluster/seeds.hpp has the command line. The rules:
//
// 1. A read gives the last confirmed write, or one whose outcome was reported as unknown. A refused write has no effect.
// 2. After the writer has gone back in time, a confirmed write that its own disk still has survives.
// 3. One that only the standby has survives too, or is in a file of the folder `superseded`.
// 4. A recovery that needs no acceptance loses no confirmed write. Any other keeps those that a writer has confirmed without
//    reporting that its standby lacks them.
// 5. When the faults end, every node reaches the stores, all coordinators have the same on disk, and no problem remains.
#include "testing/cluster/seeds.hpp"
#include "tests/simulation/store/story.hpp"

int main(int count, char** arguments) {
  const p2p::sim::Simulation simulation{
      .play = [](std::uint64_t seed,
                 p2p::sim::History& history) { p2p::sim::StoreStory(seed, history).play(); },
      .situations = {"a write was confirmed", "a write had an unknown outcome", "a write was refused",
                     "another coordinator was elected", "etcd's response was lost",
                     "etcd applied a transaction after its timeout",
                     "a power cut lost data that was not synced", "the stores left etcd",
                     "documents were converted", "the writer was restored",
                     "the writer lost the files of a store", "a coordinator recovered alone",
                     "a recovery needed no acceptance",
                     "a recovery kept a write that the standby had confirmed",
                     "a writer that had stopped ran again behind a broken network",
                     "the standby returned a write", "a write was reported as superseded"},
      .least_seeds = 40};
  return p2p::sim::run_seeds(simulation, {arguments, static_cast<std::size_t>(count)});
}
