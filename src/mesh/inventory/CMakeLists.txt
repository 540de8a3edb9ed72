p2p_folder(inventory)
