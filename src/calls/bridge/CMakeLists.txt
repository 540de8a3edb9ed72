p2p_folder(bridge)
