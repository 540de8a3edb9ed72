p2p_folder(etcd)
